using System.Text.Json.Nodes;
using Confluent.Kafka;
using FlyMQ.TestKit.Certificates;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Mirrors;
using static FlyMQ.Verification.Mirrors.MirroredApplication;

namespace FlyMQ.Verification.Tests;

/// <summary>Two clusters of three processes. The second mirrors the first over TLS and SCRAM, and takes over when that is lost.</summary>
[Collection(FaultScene.Collection)]
[Trait("needs", "processes")]
[Trait("long", "mirrors")]
public sealed class MirrorTests : IAsyncDisposable
{
    private readonly int _seed = Random.Shared.Next(1_000_000);
    private readonly MirrorSite _first,
        _second;

    public MirrorTests() => (_first, _second) = (new(new Random(_seed)), new(new Random(_seed + 1)));

    [Fact]
    public async Task A_second_site_outlasts_kills_on_both_sides_and_takes_over_after_a_disaster()
    {
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"seed {_seed}, {_first.Cluster.Folder}, {_second.Cluster.Folder}"
        );
        using var certificates = new TestCertificates();
        var properties = _first.Guard(certificates);
        await Task.WhenAll(_first.HealAsync(), _second.HealAsync());
        await using var before = new MirroredApplication(_first.Bootstrap, "first");
        await before.CreateTopicsAsync();
        before.Start(compactedEnd: 0);
        await _second.RunAsync(1, $"mirror create standby --properties {properties}");
        await FollowsAsync(before, node: 1);
        foreach (var node in ClusterUnderTest.Ids)
        {
            var other = (node % ClusterUnderTest.Size) + 1;
            await Task.WhenAll(_first.Cluster[other].KillAsync(), _second.Cluster[node].KillAsync());
            await FollowsAsync(before, other);
            await Task.WhenAll(_first.HealAsync(), _second.HealAsync());
        }

        // The offsets that follow next show that the savepoint has passed these ends.
        var (_, saved) = await FollowsAsync(before, node: 1);
        var (committed, ends) = await FollowsAsync(before, node: 1);
        await _first.Cluster.KillAllAsync();
        before.Abandon();

        // The promotion has to finish although a node with leaderships has just died.
        await _second.Cluster[1].KillAsync();
        await MirrorSite.UntilAsync("a controller", async () =>
            (int?)(await _second.GetAsync(2, "cluster"))?["controller"] is 2 or 3
        );
        Assert.Contains("lacks", await _second.RunAsync(2, "mirror promote standby --force --yes"));
        await Task.WhenAll(_first.HealAsync(), _second.HealAsync());
        await before.DisposeAsync();

        var copied = CompareTopics(ends, saved);
        Assert.All(copied.CountBy(record => record.Key), transaction => Assert.Equal(Partitions, transaction.Value));
        var resumed = await OffsetsAsync(node: 1);
        Assert.All(committed, last =>
            Assert.InRange(
                resumed[last.Key],
                last.Value,
                before.Consumed.Where(r => r.Partition == last.Key).Max(r => r.Offset) + 1
            )
        );
        await GoOnAsync(resumed, copied);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var cluster in new[] { _first.Cluster, _second.Cluster })
        {
            await cluster.EndAsync(keep: false);
            if (TestContext.Current.TestState?.Result != TestResult.Failed)
            {
                Directory.Delete(cluster.Folder, recursive: true);
            }
        }
    }

    private static Dictionary<(string Topic, int Partition), long> EndsOf(JsonNode? status, string field) =>
        (
            from topic in status?["topics"]!.AsArray() ?? []
            from partition in topic!["partitions"]!.AsArray()
            select (((string)topic["name"]!, (int)partition!["partition"]!), (long?)partition[field] ?? -1)
        ).ToDictionary();

    /// <summary>Waits until every client has got further, and the second site has what they have done.</summary>
    /// <returns>Offsets of the group, and ends of the partitions, that the second site is known to have.</returns>
    private async Task<(Dictionary<int, long> Committed, Dictionary<(string, int), long> Ends)> FollowsAsync(
        MirroredApplication application,
        int node
    )
    {
        var (commits, transactions) = (application.Committed.ToDictionary(), application.Transactions);
        var earlier = EndsOf(await _second.GetAsync(node, "mirrors/standby"), "copied_offset");
        await MirrorSite.UntilAsync("the clients", async () =>
        {
            await application.CheckAsync();
            return application.Transactions > transactions + 2
                && application.Committed.Count(c => c.Value > commits.GetValueOrDefault(c.Key)) == Partitions;
        });
        commits = application.Committed.ToDictionary();
        Dictionary<(string, int), long> ends = [];
        await MirrorSite.UntilAsync("the mirror", async () =>
        {
            var status = await _second.GetAsync(node, "mirrors/standby");
            Assert.DoesNotContain("partition_stopped", status?.ToJsonString());
            ends = EndsOf(status, "copied_offset");
            var here = await OffsetsAsync(node);
            return ends.Count(end => end.Value > earlier.GetValueOrDefault(end.Key)) == (2 * Partitions) + 1
                && commits.All(commit => here.GetValueOrDefault(commit.Key) >= commit.Value);
        });
        return (commits, ends);
    }

    private async Task<Dictionary<int, long>> OffsetsAsync(int node) =>
        ((await _second.GetAsync(node, $"groups/{Group}/offsets"))?["items"]!.AsArray() ?? []).ToDictionary(
            offset => (int)offset!["partition"]!,
            offset => (long?)offset!["committed"] ?? -1
        );

    /// <summary>Each partition of the copy has to be a beginning of the source's, and to reach what was reported.</summary>
    /// <returns>The committed records of the transactional topic.</returns>
    private List<Seen> CompareTopics(Dictionary<(string, int), long> ends, Dictionary<(string, int), long> saved)
    {
        foreach (var topic in new[] { Plain, Transactional })
        {
            foreach (var isolation in new[] { IsolationLevel.ReadUncommitted, IsolationLevel.ReadCommitted })
            {
                var source = Read(_first.Bootstrap, topic, isolation).ToLookup(record => record.Partition);
                var copy = Read(_second.Bootstrap, topic, isolation).ToLookup(record => record.Partition);
                foreach (var partition in Enumerable.Range(0, Partitions))
                {
                    // The last transaction before that end may have been open.
                    var end = (topic == Transactional && isolation == IsolationLevel.ReadCommitted ? saved : ends)[
                        (topic, partition)
                    ];
                    var due = source[partition].Count(record => record.Offset < end);
                    Assert.InRange(
                        copy[partition].Count(),
                        Math.Max(1, due - (isolation == IsolationLevel.ReadCommitted ? 1 : 0)),
                        int.MaxValue
                    );
                    Assert.Equal(source[partition].Take(copy[partition].Count()), copy[partition]);
                }
            }
        }

        Assert.Contains(Read(_second.Bootstrap, Transactional, IsolationLevel.ReadUncommitted), record =>
            record.Value == Aborted
        );
        return Read(_second.Bootstrap, Transactional, IsolationLevel.ReadCommitted);
    }

    /// <summary>Starts the application at the second site, with the same group and transactional id.</summary>
    private async Task GoOnAsync(Dictionary<int, long> resumed, List<Seen> copied)
    {
        var compacted = Read(_second.Bootstrap, Compacted, IsolationLevel.ReadUncommitted);
        AssertCompacted(compacted);
        var after = new MirroredApplication(_second.Bootstrap, "second");
        await using (after)
        {
            after.Start(compacted[^1].Offset + 1);
            await MirrorSite.UntilAsync("the clients at the second site", async () =>
            {
                await after.CheckAsync();
                var fresh = after.Consumed.Where(record =>
                    record.Value!.StartsWith("second", StringComparison.Ordinal)
                );
                return after.Transactions > 5 && fresh.DistinctBy(record => record.Partition).Count() == Partitions;
            });
        }

        var plain = Read(_second.Bootstrap, Plain, IsolationLevel.ReadCommitted).ToLookup(record => record.Partition);
        foreach (var consumed in after.Consumed.GroupBy(record => record.Partition))
        {
            Assert.Equal(plain[consumed.Key].Skip((int)resumed[consumed.Key]).Take(consumed.Count()), consumed);
        }

        var transactions = Read(_second.Bootstrap, Transactional, IsolationLevel.ReadCommitted)
            .ToLookup(record => record.Value);
        Assert.Equal(
            copied.OrderBy(r => (r.Partition, r.Offset)),
            transactions["first"].OrderBy(r => (r.Partition, r.Offset))
        );
        Assert.Empty(transactions[Aborted]);
        Assert.InRange(transactions["second"].Count(), 5 * Partitions, int.MaxValue);
        var grown = Read(_second.Bootstrap, Compacted, IsolationLevel.ReadUncommitted);
        AssertCompacted(grown);
        Assert.True(grown[^1].Offset > compacted[^1].Offset, "The compacted topic has taken no record.");
    }
}
