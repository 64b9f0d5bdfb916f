using System.Net;
using FlyMQ.Metadata.Acls;
using FlyMQ.Registry.Store;
using FlyMQ.Security;
using FlyMQ.Security.Acls;

namespace FlyMQ.Registry.Tests;

public sealed class SubjectRuleTests
{
    [Theory]
    [InlineData("s", "shop.Order", false)]
    [InlineData("sub", "shop.Order", false)]
    [InlineData("subject", "shop.Order", false)]
    [InlineData("subject:", "shop.Order", true)]
    [InlineData("subject:shop.", "shop.Order", true)]
    [InlineData("sub", "subscriptions-value", true)]
    public void A_rule_for_the_beginning_of_topics_holds_only_for_their_own_subjects(
        string prefix,
        string subject,
        bool holds
    )
    {
        var rules = AclIndex.Compile([
            new AclRule(
                AclResourceType.Topic,
                prefix,
                AclPatternType.Prefixed,
                "User:a",
                "*",
                AclOperation.All,
                AclPermission.Allow
            ),
        ]);
        var resource = SubjectNames.ResourceOf(subject);

        var allowed = rules.Allowed(Principal.User("a"), IPAddress.Loopback, resource.Type, resource.Name);

        Assert.Equal(holds, allowed.Contains(AclOperation.Delete));
        Assert.Equal(holds, rules.HasRuleFor(resource.Type, resource.Name));
    }
}
