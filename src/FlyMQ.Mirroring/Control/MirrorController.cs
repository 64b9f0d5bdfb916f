using System.Collections.Concurrent;
using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Control;

/// <summary>Runs a <see cref="MirrorLoop"/> for each mirror, and a <see cref="SourceWatch"/> once it has promoted topics. Without mirrors it only follows the image.</summary>
internal sealed class MirrorController : IAsyncDisposable
{
    private readonly MirrorCluster _cluster;
    private readonly Job _job;
    private readonly IDisposable _subscription;
    private readonly ConcurrentDictionary<(Guid Mirror, string Part), bool> _running = [];

    public MirrorController(MirrorCluster cluster)
    {
        (_cluster, _job) = (cluster, cluster.Node.Jobs.New("mirrors"));
        _subscription = cluster.Node.Metadata.Subscribe(OnChange);
    }

    /// <summary>May be called again.</summary>
    public ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        return _job.DisposeAsync();
    }

    private void OnChange(ClusterChange change)
    {
        if (ReferenceEquals(change.Before.Mirrors, change.After.Mirrors))
        {
            return;
        }

        foreach (var mirror in change.After.Mirrors.Values)
        {
            var (name, id) = (mirror.Name, mirror.Id);
            if (!mirror.IsPromoted)
            {
                StartUnlessRunning(mirror, "control", async stopping =>
                {
                    using var loop = new MirrorLoop(_cluster, name, id, stopping);
                    await loop.RunAsync();
                });
            }

            if (!mirror.Promoted.IsEmpty)
            {
                StartUnlessRunning(mirror, "watch over the source", async stopping =>
                {
                    using var watch = new SourceWatch(_cluster, name, id, stopping);
                    await watch.RunAsync();
                });
            }
        }
    }

    private void StartUnlessRunning(MirrorImage mirror, string part, Func<CancellationToken, Task> loop)
    {
        var key = (mirror.Id, part);
        if (!_running.TryAdd(key, true))
        {
            return;
        }

        _job.Start($"{part} of {mirror.Name}", async stopping =>
        {
            try
            {
                await loop(stopping);
            }
            finally
            {
                _running.TryRemove(key, out _);
            }
        });
    }
}
