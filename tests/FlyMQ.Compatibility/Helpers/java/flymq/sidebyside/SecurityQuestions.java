package flymq.sidebyside;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.quota.ClientQuotaFilterComponent;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/** ACLs, users, tokens and quotas, on a broker without an authorizer. */
final class SecurityQuestions {
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;

    SecurityQuestions(Transcript transcript, SideBySide clients, Admin admin) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
    }

    void ask() throws Exception {
        AclBinding acl = new AclBinding(
            new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL), new AccessControlEntry("User:ann", "*", AclOperation.READ, AclPermissionType.ALLOW));
        transcript.ask("describeAcls", () -> admin.describeAcls(AclBindingFilter.ANY).values());
        transcript.ask("createAcls", () -> admin.createAcls(List.of(acl)).values());
        transcript.ask("createAcls of none", () -> admin.createAcls(List.of()).all());
        transcript.ask("deleteAcls", () -> admin.deleteAcls(List.of(acl.toFilter())).values());
        users();
        tokens();
        quotas();
    }

    private void users() {
        transcript.ask("describeUserScramCredentials", () -> admin.describeUserScramCredentials().all());
        transcript.ask("describeUserScramCredentials of an unknown user", () -> admin.describeUserScramCredentials(List.of("unknown")).all());
        transcript.ask("describeUserScramCredentials of a user twice", () -> admin.describeUserScramCredentials(List.of("unknown", "unknown")).all());
        transcript.ask("alterUserScramCredentials", () -> admin.alterUserScramCredentials(
            List.of(new UserScramCredentialUpsertion("ann", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"))).all());
        transcript.ask("alterUserScramCredentials of an unknown user", () -> admin.alterUserScramCredentials(
            List.of(new UserScramCredentialDeletion("unknown", ScramMechanism.SCRAM_SHA_256))).all());
    }

    private void tokens() {
        transcript.ask("createDelegationToken", () -> admin.createDelegationToken().delegationToken());
        transcript.ask("describeDelegationToken", () -> admin.describeDelegationToken().delegationTokens());
        transcript.ask("renewDelegationToken", () -> admin.renewDelegationToken(new byte[4]).expiryTimestamp());
        transcript.ask("expireDelegationToken", () -> admin.expireDelegationToken(new byte[4]).expiryTimestamp());
    }

    private void quotas() throws Exception {
        ClientQuotaEntity ann = new ClientQuotaEntity(Map.of(ClientQuotaEntity.USER, "ann"));
        transcript.ask("describeClientQuotas", () -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities());
        transcript.ask("describeClientQuotas of an unknown kind", () -> admin.describeClientQuotas(
            ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofEntityType("planet")))).entities());
        transcript.ask("alterClientQuotas", () -> admin.alterClientQuotas(
            List.of(new ClientQuotaAlteration(ann, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1_000.0))))).all());
        transcript.ask("alterClientQuotas of the name of a host", () -> admin.alterClientQuotas(
            List.of(new ClientQuotaAlteration(new ClientQuotaEntity(Map.of(ClientQuotaEntity.IP, "localhost")), List.of(new ClientQuotaAlteration.Op("connection_creation_rate", 1_000.0))))).all());
        clients.settle(admin);
        transcript.ask("describeClientQuotas of one user", () -> admin.describeClientQuotas(
            ClientQuotaFilter.containsOnly(List.of(ClientQuotaFilterComponent.ofEntity(ClientQuotaEntity.USER, "ann")))).entities());
        transcript.ask("alterClientQuotas of a fraction", () -> admin.alterClientQuotas(
            List.of(new ClientQuotaAlteration(ann, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1.5))))).all());
        transcript.ask("alterClientQuotas of an unknown key", () -> admin.alterClientQuotas(
            List.of(new ClientQuotaAlteration(ann, List.of(new ClientQuotaAlteration.Op("no.such.quota", 1.0))))).all());
    }
}
