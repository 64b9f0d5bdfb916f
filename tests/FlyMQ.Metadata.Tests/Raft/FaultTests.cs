using System.Collections.Concurrent;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Raft;
using FlyMQ.Records;
using static FlyMQ.Metadata.Tests.Raft.MemoryNetwork;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Faults under load. The seed chooses the faults and the torn writes; the threads choose the rest.</summary>
public sealed class FaultTests
{
    private enum Fault
    {
        AllLosePower,
        OneLosesPower,
        Wipe,
        Cut,
        CutOneWay,
        Hang,
    }

    [Fact]
    [Trait("scaled", "quorum")]
    public Task Every_acknowledged_command_survives_a_loss_of_power_on_all_nodes() =>
        RunAsync(seed: 1, [.. Enumerable.Repeat(Fault.AllLosePower, TestSize.Of(1, 3))]);

    [Theory, Trait("long", "quorum"), InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public Task Mixed_faults_lose_no_command_and_no_read_is_stale(int seed) =>
        RunAsync(seed, new Random(seed).GetItems(Enum.GetValues<Fault>(), 25));

    private static async Task RunAsync(int seed, Fault[] faults)
    {
        var random = new Random(seed);
        await using var cluster = new TestCluster(options => options with { SnapshotEveryCommands = 50 }, seed);
        await cluster.FormAsync();
        cluster.Network.Rule = Noise;
        using var load = new Load(cluster);
        foreach (var fault in faults)
        {
            await load.ProgressAsync();
            var victim = random.Next(3) == 0 ? random.Next(1, 4) : await cluster.LeaderAsync();
            switch (fault)
            {
                case Fault.AllLosePower:
                    await cluster.LosePowerAsync(1, 2, 3);
                    await cluster.StartAsync([.. Ids.Remove(victim)]);
                    await load.ProgressAsync();
                    await cluster.StartAsync(victim);
                    break;
                case Fault.OneLosesPower or Fault.Wipe:
                    await cluster.LosePowerAsync(victim);
                    await load.ProgressAsync();
                    if (fault == Fault.Wipe)
                    {
                        cluster.Wipe(victim);
                    }

                    await cluster.StartAsync(victim);
                    await cluster.BarrierAsync(victim);
                    break;
                default:
                    cluster.Network.Rule = m =>
                        !m.Touches(victim) || (fault == Fault.CutOneWay && m.From != victim) ? Noise(m)
                        : fault == Fault.Hang && m.From == victim ? Fate.Hold
                        : Fate.Drop;
                    await load.ProgressAsync();
                    cluster.Network.Rule = Noise;
                    break;
            }
        }

        await load.StopAsync();
        cluster.Network.Rule = _ => Fate.Deliver;
        await cluster.BarrierAsync([.. Ids]);
        await UntilAsync(() => Ids.All(id => !cluster[id].HasPendingCommands));
        Assert.Empty(load.Acknowledged.Except(await cluster.AgreedKeysAsync()));

        static Fate Noise(Message message) =>
            Random.Shared.Next(100) switch
            {
                0 => Fate.Drop,
                1 => Fate.LoseAnswer,
                < 7 => Fate.Duplicate,
                _ => Fate.Deliver,
            };
    }

    /// <summary>Writes and reads on every node that runs, and compares the images that they see.</summary>
    private sealed class Load : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly ConcurrentDictionary<long, uint> _checksums = new();
        private readonly TestCluster _cluster;
        private readonly Task _running;
        private long _keys;

        public Load(TestCluster cluster)
        {
            _cluster = cluster;
            _running = Task.WhenAll(
                Ids.SelectMany(id =>
                    new[] { RunAsync(id, WriteAsync), RunAsync(id, WriteAsync), RunAsync(id, ReadAsync) }
                )
            );
        }

        public ConcurrentStack<string> Acknowledged { get; } = new();

        public async Task ProgressAsync()
        {
            var goal = Acknowledged.Count + 30;
            await UntilAsync(() => Acknowledged.Count >= goal || _running.IsCompleted || _stop.IsCancellationRequested);
            if (_stop.IsCancellationRequested)
            {
                await _running;
            }
        }

        public async Task StopAsync()
        {
            await _stop.CancelAsync();
            await _running;
        }

        public void Dispose() => _stop.Cancel();

        private async Task RunAsync(int id, Func<RaftMetadataQuorum, Task> step)
        {
            try
            {
                while (true)
                {
                    await Task.Delay(5, _stop.Token);
                    await (_cluster.Running(id) is { } node ? step(node) : Task.CompletedTask);
                }
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                // The test is over.
            }
            finally
            {
                await _stop.CancelAsync();
            }
        }

        private async Task WriteAsync(RaftMetadataQuorum node)
        {
            var key = $"k{Interlocked.Increment(ref _keys)}";
            if ((await node.ProposeAsync(Set(key), _stop.Token)).IsOk)
            {
                Acknowledged.Push(key);
            }
        }

        private async Task ReadAsync(RaftMetadataQuorum node)
        {
            var hasKey = Acknowledged.TryPeek(out var key);
            try
            {
                await node.ReadBarrierAsync(_stop.Token);
            }
            catch (InvalidOperationException)
            {
                // The node has lost its power.
                return;
            }

            var image = node.Image;
            Assert.True(
                !hasKey || image.Configs.ContainsKey(new(ConfigResourceType.Group, key!)),
                $"node {node.NodeId} misses {key}"
            );
            var checksum = Crc32C.Compute(ImageCodec.Encode(image).Span[..^4]);
            Assert.Equal(_checksums.GetOrAdd(image.Version, checksum), checksum);
        }
    }
}
