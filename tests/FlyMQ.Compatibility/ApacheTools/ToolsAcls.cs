using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Results;

namespace FlyMQ.Compatibility.ApacheTools;

/// <summary>kafka-acls with an authorizer.</summary>
[Trait("long", "clients")]
public sealed class ToolsAcls(ToolProcess tools) : ToolTest(tools)
{
    private const string Anonymous = "User:ANONYMOUS";

    [Fact]
    [Covers(Feature.Acls)]
    public async Task Access_rules_are_added_listed_in_force_and_removed()
    {
        var topic = await NewTopicAsync();
        string[] resource = ["--topic", topic];

        var added = await RunAsync(Tool.Acls, ["--add", "--allow-principal", "User:alice", "--producer", .. resource]);
        Assert.Contains("(principal=User:alice, host=*, operation=WRITE, permissionType=ALLOW)", added.Succeeded().Output, StringComparison.Ordinal);
        (await RunAsync(Tool.Acls, "--add", "--deny-principal", Anonymous, "--operation", "Describe", "--topic", topic[..^2], "--resource-pattern-type", "prefixed")).Succeeded();

        // The tool itself may not see the topic any more.
        Assert.Contains("does not exist", (await DescribeAsync(topic)).Output, StringComparison.Ordinal);
        var listed = (await RunAsync(Tool.Acls, ["--list", .. resource, "--resource-pattern-type", "match"])).Succeeded().Output;
        Assert.Contains($"resourceType=TOPIC, name={topic}, patternType=LITERAL", listed, StringComparison.Ordinal);
        Assert.Contains($"resourceType=TOPIC, name={topic[..^2]}, patternType=PREFIXED", listed, StringComparison.Ordinal);

        (await RunAsync(Tool.Acls, ["--remove", "--force", .. resource, "--resource-pattern-type", "match"])).Succeeded();
        Assert.DoesNotContain(topic[..^2], (await RunAsync(Tool.Acls, "--list")).Succeeded().Output, StringComparison.Ordinal);
        (await DescribeAsync(topic)).Succeeded();
    }

    internal override Task<BrokerProcess> OpenBrokerAsync() => BrokerProcess.StartAsync(new BrokerSettings
    {
        FlyMQ = new Dictionary<string, string> { ["authorization.enabled"] = "true", ["authorization.allow_everyone_if_no_acl_found"] = "true" },
        Kafka = new Dictionary<string, string>
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer", ["allow.everyone.if.no.acl.found"] = "true",
        },
    });

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Broker.DisposeAsync();
        GC.SuppressFinalize(this);
    }
}
