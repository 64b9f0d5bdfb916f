using FlyMQ.Metadata;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Control;

/// <summary>Runs a <see cref="MirrorLoop"/> for each mirror, and a <see cref="SourceWatch"/> once it has promoted topics. Without mirrors it only follows the image.</summary>
internal sealed class MirrorController : IAsyncDisposable
{
    private readonly MirrorCluster _cluster;
    private readonly CancellationTokenSource _stopping = new();
    private readonly IDisposable _subscription;

    // Guards the loops.
    private readonly Lock _gate = new();
    private readonly Dictionary<(Guid Mirror, bool IsWatch), Task> _loops = [];

    public MirrorController(MirrorCluster cluster)
    {
        _cluster = cluster;
        _subscription = cluster.Node.Metadata.Subscribe(OnChange);
    }

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        await _stopping.CancelAsync();
        Task ended;
        lock (_gate)
        {
            ended = Task.WhenAll(_loops.Values);
        }

        await ended;
    }

    private void OnChange(ClusterChange change)
    {
        if (ReferenceEquals(change.Before.Mirrors, change.After.Mirrors))
        {
            return;
        }

        lock (_gate)
        {
            foreach (var (id, _) in _loops.Where(loop => loop.Value.IsCompleted).ToList())
            {
                _loops.Remove(id);
            }

            foreach (var mirror in change.After.Mirrors.Values)
            {
                if (!mirror.IsPromoted && !_stopping.IsCancellationRequested && !_loops.ContainsKey((mirror.Id, false)))
                {
                    _loops[(mirror.Id, false)] = Task.Run(async () =>
                    {
                        using var loop = new MirrorLoop(_cluster, mirror.Name, mirror.Id, _stopping.Token);
                        await loop.RunAsync();
                    });
                }

                if (
                    !mirror.Promoted.IsEmpty
                    && !_stopping.IsCancellationRequested
                    && !_loops.ContainsKey((mirror.Id, true))
                )
                {
                    _loops[(mirror.Id, true)] = Task.Run(async () =>
                    {
                        using var watch = new SourceWatch(_cluster, mirror.Name, mirror.Id, _stopping.Token);
                        await watch.RunAsync();
                    });
                }
            }
        }
    }
}
