using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Catalogs;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

internal enum CopyKind
{
    Backup,
    Recovery,

    /// <summary>It only knows that its folder has moved.</summary>
    Snapshot,
}

/// <summary>
/// The controller of a copy of the cluster, beside its original and with the same bucket. It has a quorum of its own and
/// no trash, and deletes the topic at once. So with the bucket it would delete all records.
/// </summary>
internal sealed class SimulatedCopy : Actor
{
    private const int CopysMachine = 99;

    private readonly SimulatedCluster _original;

    public SimulatedCopy(SimulatedCluster original, CopyKind kind)
        : base(original.World, CopysMachine)
    {
        (_original, Image) = (original, original.Quorum.Image);
        var movedAt = kind == CopyKind.Snapshot ? Image.Version : (long?)null;
        if (kind != CopyKind.Snapshot)
        {
            Commit(
                kind == CopyKind.Backup
                    ? new DisownBucket(World.NewId())
                    : new RecoverCluster(World.NewId(), 1, [2, 3], Alone: true)
            );
        }

        Commit(new DeleteTopics(World.NewId(), [.. Image.TopicsById.Keys]));
        var (store, clock) = (original.Tiers!.Bucket.ClientOf(this), new ActorClock(this, original.Nodes[0]));
        var options = original.Settings.Tiering! with { TrashMs = 0, SweepIntervalMs = 100 };
        Tiers = new NodeTiers(
            new TierParts
            {
                NodeId = 1,
                Store = () => store,
                Prefix = TierChecks.Prefix,
                Options = options,
                Producers = new ProducerOptions(),
                Image = () => Image,
                ProposeAsync = command => Task.FromResult(Commit(command)),
                OnDiskAsync = static _ => throw new InvalidOperationException("The copy has no logs."),
                Discard = static (_, _) => throw new InvalidOperationException("The copy has no logs."),
                PauseAsync = PauseAsync,
                MovedAt = movedAt,
                Time = clock,
                NewId = World.NewId,
                Events = new TieringEvents(new StoryLog(World, CopysMachine), clock),
            }
        );
        Start(Control(new CatalogWriter(Tiers)));
    }

    public ClusterImage Image { get; private set; }

    public NodeTiers Tiers { get; }

    /// <summary>It has listed the bucket, and knows that it is another's.</summary>
    public bool HasYielded => Image.Tiers!.Stranger is not null && Calls.Any();

    private IEnumerable<(int Node, string Verb, string Key)> Calls =>
        _original.Tiers!.Bucket.Calls.Where(call => call.Node == CopysMachine);

    /// <summary>Ends it, and checks that it has only read.</summary>
    public void Stop()
    {
        End(closesConnections: true);
        Assert.DoesNotContain(Calls, call => call.Verb is not ("LIST" or "GET"));
    }

    private CommandResult Commit(MetadataCommand command)
    {
        (Image, var result) = MetadataStateMachine.Apply(Image, command);
        return result;
    }

    private IEnumerable<Wait> Control(CatalogWriter writer)
    {
        while (true)
        {
            var round = writer.RunOnceAsync();
            yield return Wait.Until(() => round.IsCompleted);
            new ValueTask(round).Done();
            yield return Wait.For(Tiers.Parts.Options.RoundMs);
        }
    }

    private Task PauseAsync(int ms)
    {
        var waited = new TaskCompletionSource();
        After(ms, waited.SetResult);
        return waited.Task;
    }
}
