using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>The operations that the rules of one principal allow and deny on one resource pattern, to clients of one host.</summary>
internal readonly record struct RuleEffect(AclHost Host, OperationSet Allowed, OperationSet Denied)
{
    // Only what a rule allows implies more. Who may not read may still describe.
    public static OperationSet Of(AclRule rule) => rule.Operation switch
    {
        AclOperation.All => OperationSet.Every,
        AclOperation.Read or AclOperation.Write or AclOperation.Delete or AclOperation.Alter when rule.Permission == AclPermission.Allow =>
            OperationSet.Of(rule.Operation, AclOperation.Describe),
        AclOperation.AlterConfigs when rule.Permission == AclPermission.Allow => OperationSet.Of(rule.Operation, AclOperation.DescribeConfigs),
        _ => OperationSet.Of(rule.Operation),
    };
}
