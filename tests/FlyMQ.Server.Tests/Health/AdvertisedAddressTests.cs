using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Health;

[Trait("long", "cluster")]
public sealed class AdvertisedAddressTests
{
    [Fact]
    public async Task Three_nodes_that_advertise_localhost_are_unhealthy_and_stay_ready()
    {
        await using var cluster = new LocalNodes();
        await cluster.StartAsync([1, 2, 3], _ => [("advertised_listeners", "clients=localhost:9092")]);

        var verdict = await UntilSaysAsync(
            cluster,
            node: 1,
            "address_shared: This node advertises localhost:9092 for the listener clients, as node 2 and 3 does."
        );

        Assert.Equal(("unhealthy", null), (verdict.Body.Status, verdict.Ready));
    }

    [Fact]
    public async Task A_node_that_lacks_a_listener_of_the_others_is_degraded_and_stays_ready()
    {
        await using var cluster = new LocalNodes();
        await cluster.StartAsync([1, 2, 3], id =>
            id == 3 ? [] : [("listeners", "clients=127.0.0.1:0,outside=127.0.0.1:0")]
        );

        var verdict = await UntilSaysAsync(
            cluster,
            node: 3,
            "listener_missing: This node lacks the listener outside of node 1 and 2."
        );

        Assert.Equal(("degraded", null), (verdict.Body.Status, verdict.Ready));
    }

    /// <summary>Waits until the node has this problem and no other.</summary>
    private static async Task<HealthVerdict> UntilSaysAsync(LocalNodes cluster, int node, string beginning)
    {
        HealthVerdict? verdict = null;
        await Until.TrueAsync(
            () =>
            {
                verdict = Facts.Verdict(Facts.Well with { Serving = cluster[node].Look() });
                return Task.FromResult(
                    verdict.Problems.ToList() is [var only]
                        && only.Line.StartsWith(beginning, StringComparison.OrdinalIgnoreCase)
                );
            },
            beginning
        );
        return verdict!;
    }
}
