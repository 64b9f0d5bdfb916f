using System.Collections.Immutable;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Partitions;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Broker.Tiering;

/// <summary>The steps of a savepoint, in their order. Each begins when all nodes have answered the one before.</summary>
internal enum SavepointStep : byte
{
    /// <summary>Tells the ends of the partitions and of the groups' logs, and whether markers get written.</summary>
    Look = 0,

    /// <summary>Holds commits back, and waits for the markers of those that are decided. Tells the coordinator's shards.</summary>
    Hold = 1,

    /// <summary>Takes the groups' offsets into memory. Tells their shards.</summary>
    ReadGroups = 2,

    /// <summary>Tells the same ends as <see cref="Look"/>.</summary>
    ReadEnds = 3,

    /// <summary>Lets commits go on, and uploads the groups' offsets. Tells whether the hold has lasted.</summary>
    Release = 4,
}

/// <summary>A request between nodes. Its answer is the node's part of a <see cref="Savepoint"/>.</summary>
/// <param name="Id">The same for all steps of one savepoint.</param>
internal sealed record SavepointRequest(Guid Id, SavepointStep Step) : INodeMessage<SavepointRequest>
{
    public static NodeCall<SavepointRequest, Savepoint> Call { get; } =
        new(
            NodeApi.Savepoint,
            NodeEncoding.Of<SavepointRequest>(),
            NodeEncoding.Of<Savepoint>(Savepoint.Write, Savepoint.Read)
        )
        {
            RunsInPool = true,
        };

    public static SavepointRequest Read(ref MetadataReader reader) => new(reader.Uuid(), (SavepointStep)reader.Byte());

    public void Write(MetadataWriter writer)
    {
        writer.Uuid(Id);
        writer.Byte((byte)Step);
    }
}

/// <summary>A node's part in the savepoints that a controller takes. Any thread.</summary>
internal sealed class SavepointSteps(
    NodeTiers tiers,
    PartitionSet partitions,
    TransactionCoordinator transactions,
    GroupUploads groups
)
{
    /// <summary>No commit waits longer, even if the controller dies.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(1);

    private readonly TierParts _parts = tiers.Parts;

    // A second controller replaces these, and the savepoint of the first fails.
    private volatile Hold? _hold;
    private volatile ReadGroups? _groups;

    public async Task<Savepoint> AnswerAsync(SavepointRequest request) =>
        request.Step switch
        {
            SavepointStep.Look => new(Ends(), [], await MarkersFlowAsync().ConfigureAwait(false)),
            SavepointStep.Hold => await HoldAsync(request.Id).ConfigureAwait(false),
            SavepointStep.ReadGroups => await ReadGroupsAsync(request.Id).ConfigureAwait(false),
            SavepointStep.ReadEnds => Savepoint.None with { Ends = Ends() },
            SavepointStep.Release => await ReleaseAsync(request.Id).ConfigureAwait(false),
            _ => Savepoint.None,
        };

    // A new leader's high watermark may be below records that were acknowledged.
    private ImmutableArray<SavedEnd> Ends() =>
        [
            .. from partition in partitions.Each()
            let view = partition.View
            where view.IsLeader && view.HighWatermark >= view.EpochStartOffset
            // A restored mirror copies its open transactions again, so they must not count as aborted.
            let end = partition.Mirror is null ? view.HighWatermark : partition.DecidedBelow(view)
            select new SavedEnd(partition.Id, view.LeaderEpoch, end)
            {
                UploadsLate = partition.Remote is TieredLog { Config: var config }
                    ? !config.Uploads || config.DelaysUploads
                    : !partition.HasTransactions,
                Undecided =
                [
                    .. from open in partition.OpenTransactions()
                    where open.FirstOffset < end
                    select new UndecidedTransaction(open.ProducerId, open.FirstOffset),
                ],
            },
        ];

    // A marker for a partition without a leader would make every hold last its full time, and in vain.
    private async Task<bool> MarkersFlowAsync()
    {
        var written = transactions.MarkersWritten().WaitAsync(LongestHold, _parts.Time, _parts.Stopping);
        await written.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return written.IsCompletedSuccessfully;
    }

    private async Task<Savepoint> HoldAsync(Guid id)
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var opened = Task.WhenAny(released.Task, Task.Delay(LongestHold, _parts.Time, _parts.Stopping));
        _hold = new Hold(id, released, Decided: -1);
        transactions.Gate.CloseUntil(opened);
        while (!opened.IsCompleted)
        {
            var decided = transactions.Gate.Decided;
            if (
                await transactions.ShardsWithoutCommitsAsync(_parts.Stopping).ConfigureAwait(false) is { } shards
                && transactions.Gate.Decided == decided
            )
            {
                _hold = new Hold(id, released, decided);
                return new([.. shards.Select(shard => new SavedEnd(shard.Id, shard.Epoch, default))], [], true);
            }

            await Task.WhenAny(opened, _parts.PauseAsync(1)).ConfigureAwait(false);
        }

        return Savepoint.None;
    }

    private async Task<Savepoint> ReadGroupsAsync(Guid id)
    {
        var read = await groups.ReadAsync().ConfigureAwait(false);
        _groups = new ReadGroups(id, read);
        return Savepoint.None with { Ends = [.. read.Select(shard => new SavedEnd(shard.Id, shard.Epoch, default))] };
    }

    // Without a decision since the hold began, it does not matter whether its time was over.
    private async Task<Savepoint> ReleaseAsync(Guid id)
    {
        var (hold, read) = (_hold is { } held && held.Id == id ? held : null, _groups);
        var hasLasted = hold?.Decided == transactions.Gate.Decided;
        hold?.Released.TrySetResult();
        _groups = null;
        return new([], read?.Id == id ? await groups.SaveAsync(read.Shards).ConfigureAwait(false) : [], hasLasted);
    }

    private sealed record Hold(Guid Id, TaskCompletionSource Released, long Decided);

    private sealed record ReadGroups(Guid Id, List<GroupUploads.ReadShard> Shards);
}
