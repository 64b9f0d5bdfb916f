using System.Diagnostics;
using FlyMQ.Admin.Contracts;
using FlyMQ.Quorum.Nodes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Buckets;

public sealed class UploadLagTests : IDisposable
{
    private const string Topic = "orders";

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    [Trait("long", "tiering")]
    public async Task The_wait_of_a_record_for_its_upload_outlasts_a_change_of_leader()
    {
        var voters = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePorts.Take(1)}"));
        var secret = ClusterSecret.New();
        await using TieredNode first = NodeOf(1),
            second = NodeOf(2),
            third = NodeOf(3);
        var nodes = await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());
        await first.Api.AskAsync<CreatedTopic>(
            "POST topics",
            $$$"""{"name":"{{{Topic}}}","partitions":1,"configs":{"remote.storage.enable":"true"}}"""
        );
        TieredNode? leader = null;
        await TieredNode.UntilAsync(
            () => (leader = Array.Find(nodes, node => node.Leads(Topic))) is not null,
            "a leader"
        );
        await leader!.WriteAsync(Topic, "waits");
        // The nodes note arrivals once a second.
        await TieredNode.UntilAsync(() => leader.Tiers.Logs()[0].LagMs >= 3000, "the wait");

        var sinceEnd = Stopwatch.StartNew();
        await leader.EndAsync();

        TieredNode[] others = [.. nodes.Except([leader])];
        await TieredNode.UntilAsync(() => Array.Exists(others, node => node.Leads(Topic)), "another leader");
        await TieredNode.UntilAsync(
            () => others.Max(node => node.Tiers.Logs()[0].LagMs) > sinceEnd.ElapsedMilliseconds,
            "a wait that began under the former leader"
        );

        TieredNode NodeOf(int id)
        {
            var node = new TieredNode(
                _store,
                ("node.id", $"{id}"),
                ("cluster.nodes", voters),
                ("cluster.secret", secret)
            );
            node.Change(options => options with { MaxLagMs = 3_600_000 });
            return node;
        }
    }
}
