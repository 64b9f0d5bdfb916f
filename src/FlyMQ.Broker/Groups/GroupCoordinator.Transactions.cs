using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Groups;

// The groups' part in transactions. Their offsets and markers pass through the shard, so that it applies them in the
// order of its log.
public sealed partial class GroupCoordinator
{
    public ImageTopics Topics => _topics;

    /// <summary>Lets a group's shard decide on offsets that belong to a verified transaction.</summary>
    public ValueTask<ErrorCode> CommitInTransactionAsync(
        string groupId,
        TransactionGuard transaction,
        Func<GroupShard, Effects, ShardContext, ErrorCode> decide,
        RequestContext context
    ) =>
        AskAsync(
            groupId,
            decide,
            static error => error,
            new Terms(context, MayAppend: true, context.MemoryBytes, IsForAnswer: true) { Transaction = transaction }
        );

    /// <summary>Completes when a partition of <c>__consumer_offsets</c> has committed and applied a marker.</summary>
    public async ValueTask<ErrorCode> WriteMarkerAsync(
        int partition,
        TransactionMarker marker,
        CancellationToken abandoned
    )
    {
        if (_shards.Find(partition) is not { } shard)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var written = new TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously);
        var work = new ShardWork<GroupShard>(
            Entry: "",
            (_, effects, _) =>
            {
                effects.Records.Add(new MarkerRecord(marker));
                effects.Answer(() => written.TrySetResult(ErrorCode.None), error => written.TrySetResult(error));
            },
            error => written.TrySetResult(error),
            Bytes: WorkBytes,
            Abandoned: abandoned,
            IsForAnswer: true
        );
        await shard.PostAsync(work, abandoned).ConfigureAwait(false);
        return await written.Task.WaitAsync(abandoned).ConfigureAwait(false) switch
        {
            ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable =>
                ErrorCode.NotLeaderOrFollower,
            var error => error,
        };
    }
}
