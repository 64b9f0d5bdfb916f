using System.Collections.Immutable;
using System.Net;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tests.Raft;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

/// <summary>Each node listens behind a proxy. What it has missed takes longer than the timeout of its request.</summary>
[Trait("long", "quorum")]
public sealed class SlowCatchUpTests : IAsyncDisposable
{
    private const int Observer = 4;

    private static readonly string Value = new('v', 10_000);
    private static readonly string[] Missed = [.. Enumerable.Range(10, 30).Select(i => $"missed-{i}")];

    private readonly Dictionary<int, IPEndPoint> _listeners = Ids.Add(Observer)
        .ToDictionary(id => id, _ => FreePort.Next());
    private readonly Dictionary<int, SlowLink> _links;
    private readonly TestCluster _cluster;
    private int _snapshotEvery = 10_000;

    public SlowCatchUpTests()
    {
        _links = _listeners.ToDictionary(node => node.Key, node => new SlowLink(node.Value));
        _cluster = new TestCluster(options =>
            options with
            {
                Network = null,
                Listen = _listeners[options.NodeId],
                Address = _links[options.NodeId].Address,
                Voters = Ids.ToImmutableDictionary(id => id, EndPoint (id) => _links[id].Address),
                SnapshotEveryCommands = _snapshotEvery,
            }
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        foreach (var link in _links.Values)
        {
            await link.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_voter_catches_up_over_a_slow_link(bool needsSnapshot, bool isNeededForMajority)
    {
        _snapshotEvery = needsSnapshot ? 5 : _snapshotEvery;
        await FormAsync();
        await _cluster.StopAsync(3);
        await SetMissedAsync();
        var leader = await _cluster.LeaderAsync();
        await _cluster.StopAsync(isNeededForMajority ? [3 - leader] : []);

        _links[3].RequestRate = 50_000;
        await _cluster.StartAsync(3);

        await UntilCaughtUpAsync(3);
    }

    [Fact]
    public async Task An_observer_catches_up_over_a_slow_link()
    {
        await FormAsync();
        await _cluster.StartAsync(Observer);
        await _cluster.BarrierAsync(Observer);

        // The voters' answers to each other are small.
        Array.ForEach([.. Ids], id => _links[id].AnswerRate = 15_000);
        await SetMissedAsync();

        await UntilCaughtUpAsync(Observer);
    }

    private async Task FormAsync()
    {
        await _cluster.FormAsync();
        var levels = ImmutableSortedDictionary<string, short>.Empty.Add(
            MetadataVersions.Feature,
            MetadataVersions.Latest
        );
        Assert.True(
            (await _cluster[1].ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), levels))).IsOk
        );
        await _cluster.BarrierAsync([.. Ids]);
    }

    private async Task SetMissedAsync()
    {
        var leader = _cluster[await _cluster.LeaderAsync()];
        var results = await Task.WhenAll(Missed.Select(key => leader.ProposeAsync(Set(key, Value)).AsTask()));
        Assert.All(results, result => Assert.True(result.IsOk, result.Message));
    }

    private async Task UntilCaughtUpAsync(int node)
    {
        await UntilAsync(() => _cluster.KeysOf(node).SequenceEqual(Missed));
        Assert.All(_cluster[node].Image.Configs.Values, configs => Assert.Equal(Value, configs["key"]));
        Assert.Empty(_cluster.Failures);
    }
}
