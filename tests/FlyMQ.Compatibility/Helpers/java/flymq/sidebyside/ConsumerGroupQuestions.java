package flymq.sidebyside;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.ConsumerGroupDescribeRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.DeleteGroupsRequestData;
import org.apache.kafka.common.message.DescribeGroupsRequestData;
import org.apache.kafka.common.message.ListGroupsRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData;

/** ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848), and the commits of such members. */
final class ConsumerGroupQuestions {
    private static final String GROUP = "beating";
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;
    private final WireConnection wire;
    private Requests.Topic topic;

    ConsumerGroupQuestions(Transcript transcript, SideBySide clients, Admin admin, WireConnection wire) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
        this.wire = wire;
    }

    void ask() throws Exception {
        topic = clients.created(admin, wire, new NewTopic("beats", 2, (short) 1));
        keys();
        refusedJoins();
        // Kafka may assign in the background, and numbers its epochs otherwise. So members wait, and epochs are not shown.
        int first = settled(join("a"), 2);
        describe("one member");
        beat("an epoch that is too high", member("a", first + 1));
        beat("an unknown member", member("x", first));
        beat("an unknown member that leaves", member("x", -1));
        int second = settled(join("b"), 0);
        settled(member("a", first).setTopicPartitions(owned(0, 1)), 1);
        commit("while it revokes", "a", first, 1, 9);
        int raised = settled(member("a", first).setTopicPartitions(owned(0)), 1);
        settled(member("b", second).setTopicPartitions(owned()), 1);
        describe("two members");
        beat("the previous epoch", member("a", first).setTopicPartitions(owned(0)));
        beat("the previous epoch and a foreign partition", member("a", first).setTopicPartitions(owned(0, 1)));
        commit("the previous epoch", "a", first, 0, 9);
        commit("the previous epoch and a lost partition", "a", first, 1, 9);
        commit("the present epoch and a lost partition", "a", raised, 1, 9);
        commit("an epoch that is too high", "a", raised + 1, 0, 9);
        commit("an old version", "a", raised, 0, 8);
        commit("nobody", "", -1, 0, 9);
        fetch("the present epoch", "a", raised);
        fetch("the previous epoch", "a", first);
        fetch("an unknown member", "x", raised);
        fetch("nobody", null, -1);
        others();
        beat("a leaves", member("a", -1));
        beat("b leaves", member("b", -1));
        staticMembers();
        describe("no members");
        ask("DeleteGroups", () -> wire.ask(new DeleteGroupsRequestData().setGroupsNames(List.of(GROUP)), 2));
        describe("deleted");
    }

    private void keys() throws Exception {
        for (String setting : List.of("consumer.heartbeat.interval.ms=4999", "consumer.heartbeat.interval.ms=15001", "consumer.session.timeout.ms=60001",
            "consumer.assignment.interval.ms=15001", "consumer.assignment.interval.ms=0")) {
            ConfigEntry entry = new ConfigEntry(setting.split("=")[0], setting.split("=")[1]);
            ask(setting, () -> admin.incrementalAlterConfigs(
                Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all());
        }
        clients.settle(admin);
    }

    private void refusedJoins() {
        beat("no group id", join("a").setGroupId(""));
        beat("no member id", join(""));
        beat("an empty instance id", join("a").setInstanceId(""));
        beat("an empty rack", join("a").setRackId(" "));
        beat("no rebalance timeout", join("a").setRebalanceTimeoutMs(-1));
        beat("no list of partitions", join("a").setTopicPartitions(null));
        beat("a join with partitions", join("a").setTopicPartitions(owned(0)));
        beat("no subscription", join("a").setSubscribedTopicNames(null));
        beat("an unknown assignor", join("a").setServerAssignor("sticky"));
        beat("the epoch -3", member("a", -3));
        beat("the epoch -2 without an instance id", member("a", -2));
        beat("an unknown group", member("a", 1));
        for (String pattern : List.of("[", "a**", "(?=b).*", "(a)\\1", "(?P<>a)", "[[:nothing:]]")) {
            beat("the pattern " + pattern, join("a").setGroupId("refused patterns").setSubscribedTopicRegex(pattern));
        }
    }

    private void others() {
        ask("DescribeGroups version 5", () -> wire.ask(new DescribeGroupsRequestData().setGroups(List.of(GROUP)), 5));
        ask("DescribeGroups version 6", () -> wire.ask(new DescribeGroupsRequestData().setGroups(List.of(GROUP)), 6));
        ask("ListGroups", () -> wire.ask(new ListGroupsRequestData().setTypesFilter(List.of("Consumer")).setStatesFilter(List.of("stable")), 5));
        ask("DeleteGroups with members", () -> wire.ask(new DeleteGroupsRequestData().setGroupsNames(List.of(GROUP)), 2));
    }

    private void staticMembers() throws Exception {
        ConsumerGroupHeartbeatRequestData first = join("s1").setInstanceId("static").setSubscribedTopicNames(List.of()).setSubscribedTopicRegex("(?i)BEAT[[:alpha:]]");
        int epoch = settled(first, 2);
        beat("an instance id that is in use", join("s2").setInstanceId("static"));
        beat("a static member leaves", member("s1", -2).setInstanceId("static"));
        settled(first.setMemberId("s2").setMemberEpoch(0), 2);
        describe("a static member with a pattern");
        beat("a static member that was replaced", member("s1", epoch).setInstanceId("static"));
        beat("a static member leaves for good", member("s2", -1).setInstanceId("static"));
    }

    /** Repeats a heartbeat until its member is assigned so many partitions, and gives its epoch. */
    private int settled(ConsumerGroupHeartbeatRequestData request, int partitions) throws Exception {
        request.setRebalanceTimeoutMs(60_000).setServerAssignor("range");
        if (request.subscribedTopicNames() == null) {
            request.setSubscribedTopicNames(List.of(topic.name()));
        }
        for (int attempt = 0; attempt < 1_500; attempt++) {
            JsonNode answer = wire.ask(request, 1);
            if (answer.get("errorCode").asInt() != 0) {
                throw new IllegalStateException(answer.toString());
            }
            JsonNode group = described().at("/groups/0");
            request.setMemberEpoch(answer.get("memberEpoch").asInt());
            boolean isAssigned = group.get("groupEpoch").equals(group.get("assignmentEpoch"));
            boolean isCurrent = request.memberEpoch() == group.get("groupEpoch").asInt() || request.topicPartitions().stream().anyMatch(t -> t.partitions().size() > partitions);
            if (isAssigned && isCurrent && answer.at("/assignment/topicPartitions/0/partitions").size() == partitions) {
                return request.memberEpoch();
            }
            Thread.sleep(20);
        }
        throw new IllegalStateException("no assignment for " + request);
    }

    private ConsumerGroupHeartbeatRequestData member(String id, int epoch) {
        return new ConsumerGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId(id).setMemberEpoch(epoch);
    }

    private ConsumerGroupHeartbeatRequestData join(String id) {
        return member(id, 0).setRebalanceTimeoutMs(60_000).setSubscribedTopicNames(List.of(topic.name())).setTopicPartitions(List.of());
    }

    private List<ConsumerGroupHeartbeatRequestData.TopicPartitions> owned(Integer... partitions) {
        return List.of(new ConsumerGroupHeartbeatRequestData.TopicPartitions().setTopicId(topic.id()).setPartitions(List.of(partitions)));
    }

    private JsonNode described() throws Exception {
        return wire.ask(new ConsumerGroupDescribeRequestData().setGroupIds(List.of(GROUP)).setIncludeAuthorizedOperations(true), 1);
    }

    private void describe(String question) {
        ask("describe, " + question, () -> {
            JsonNode answer = described();
            for (String epoch : List.of("groupEpoch", "assignmentEpoch", "memberEpoch")) {
                answer.findParents(epoch).forEach(parent -> ((ObjectNode) parent).remove(epoch));
            }
            return answer;
        });
    }

    private void beat(String question, ConsumerGroupHeartbeatRequestData request) {
        ask("heartbeat, " + question, () -> {
            JsonNode answer = wire.ask(request, 1);
            return List.of(answer.get("errorCode").asInt(), Math.min(0, answer.get("memberEpoch").asInt()), answer.get("heartbeatIntervalMs").asInt() > 0).toString();
        });
    }

    private void commit(String question, String member, int epoch, int partition, int version) {
        OffsetCommitRequestData.OffsetCommitRequestTopic offsets = new OffsetCommitRequestData.OffsetCommitRequestTopic().setName(topic.name())
            .setPartitions(List.of(new OffsetCommitRequestData.OffsetCommitRequestPartition().setPartitionIndex(partition).setCommittedOffset(question.length())));
        ask("commit, " + question, () -> wire.ask(
            new OffsetCommitRequestData().setGroupId(GROUP).setMemberId(member).setGenerationIdOrMemberEpoch(epoch).setTopics(List.of(offsets)), version));
    }

    private void fetch(String question, String member, int epoch) {
        ask("offsets, " + question, () -> wire.ask(new OffsetFetchRequestData().setGroups(List.of(
            new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(GROUP).setMemberId(member).setMemberEpoch(epoch).setTopics(null))), 9));
    }

    private void ask(String question, Callable<?> call) {
        transcript.ask("consumer group: " + question, call);
    }
}
