using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Faults;

/// <summary>Faults of disks and links under a process that goes on running. Each lasts until it is disposed.</summary>
internal static class PartialFaults
{
    private const int SlowBytesPerSecond = 200_000;
    private static readonly TimeSpan SlowWrite = TimeSpan.FromSeconds(3);

    public static IReadOnlyList<Fault> Kinds { get; } =
    [Fault.BlockInbound, Fault.BlockOutbound, Fault.BlockLink, Fault.SlowLinks, Fault.HungDisk, Fault.SlowDisk];

    /// <param name="fault">One of <see cref="Kinds"/>, or <see cref="Fault.CutOff"/>.</param>
    public static async Task<IAsyncDisposable> BeginAsync(
        ClusterUnderTest cluster,
        Fault fault,
        int node,
        Random random
    )
    {
        if (fault is Fault.HungDisk or Fault.SlowDisk)
        {
            var disk = cluster.DiskOf(node)!;
            await disk.FreezeAsync();
            return fault == Fault.HungDisk ? new Repair(disk.ThawAsync) : ThawNowAndThen(disk);
        }

        List<(int From, int To)> inward = [.. cluster.OthersThan(node).Select(other => (other, node))];
        List<(int From, int To)> outward = [.. inward.Select(way => (way.To, way.From))];
        List<(int From, int To)> ways = fault switch
        {
            Fault.BlockInbound => inward,
            Fault.BlockOutbound => outward,
            Fault.BlockLink => [inward[random.Next(inward.Count)]],
            Fault.SlowLinks or Fault.CutOff => [.. inward, .. outward],
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
        var network = cluster.Network!;
        foreach (var (from, to) in ways)
        {
            await (
                fault == Fault.SlowLinks
                    ? network.SlowAsync(from, to, SlowBytesPerSecond)
                    : network.CutAsync(from, to, fault == Fault.CutOff ? null : cluster.ClusterPortOf(to))
            );
        }

        cluster.Note($"{fault} {string.Join(' ', ways.Select(way => $"{way.From}>{way.To}"))}");
        return new Repair(network.MendAsync);
    }

    /// <summary>Each thaw lets the writes pass that have waited for it.</summary>
    private static Repair ThawNowAndThen(SmallDisk disk)
    {
        var repaired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var thawing = ThawAsync();
        return new Repair(() =>
        {
            repaired.TrySetResult();
            return thawing;
        });

        async Task ThawAsync()
        {
            while (await Task.WhenAny(repaired.Task, Task.Delay(SlowWrite)) != repaired.Task)
            {
                await disk.ThawAsync();
                await disk.FreezeAsync();
            }

            await disk.ThawAsync();
        }
    }

    private sealed class Repair(Func<Task> repair) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() => await repair();
    }
}
