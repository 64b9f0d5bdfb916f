using System.Net;
using FlyMQ.Coordination;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Handles the requests of a shard: has the shard decide, appends the records of the decision, applies them, and answers when they are committed. Touched by the shard's owner only, apart from the answers.
/// </summary>
/// <param name="log">The shard's log.</param>
/// <param name="waiting">Counts the answers that wait for their records to be committed.</param>
/// <param name="commitTimeout">How long answers wait for their records to be committed.</param>
/// <param name="events">The broker's log.</param>
internal sealed class ShardRequests<TShard>(ShardLog log, ShardBacklogMemory waiting, TimeSpan commitTimeout, CoordinatorEvents events)
    where TShard : class, ICoordinatorShard
{
    /// <summary>Handles one request. A request that fails changes nothing for the others.</summary>
    /// <exception cref="Exception">What the shard has in memory may differ from the log. The request is refused, and the shard has to be loaded again.</exception>
    public void Handle(TShard shard, in ShardWork<TShard> work, ShardContext context)
    {
        var effects = new Effects();
        ErrorCode error;
        try
        {
            error = Decide(shard, work, effects, context, out var batches);
            for (var i = 0; i < batches.Count && error == ErrorCode.None; i++)
            {
                error = AppendAndApply(shard, work, batches[i], effects, context);
            }

            if (error != ErrorCode.None)
            {
                Undo(shard, work, effects, CoordinatorErrors.ToClient(error), context);
            }
        }
        catch
        {
            // The shard is loaded again and has forgotten this request, which must not wait for its answer.
            Refuse(work, effects, ErrorCode.NotCoordinator);
            throw;
        }

        if (error == ErrorCode.None)
        {
            Give(effects.Answers, work.Network);
        }
    }

    private ErrorCode Decide(TShard shard, in ShardWork<TShard> work, Effects effects, ShardContext context, out IReadOnlyList<EncodedBatch> batches)
    {
        batches = [];
        try
        {
            work.Decide(shard, effects, context);
        }
        catch (Exception e)
        {
            events.DecisionFailed(e, log.Topic, log.Partition, work.Entry);
            return ErrorCode.UnknownServerError;
        }

        // Before they are encoded, which takes several times their memory.
        if (log.IsTooLarge(effects.Records, effects.MaySplit))
        {
            events.AppendFailed(log.Topic, log.Partition, work.Entry, ErrorCode.MessageTooLarge);
            return ErrorCode.MessageTooLarge;
        }

        try
        {
            batches = effects.Records.Count == 0 ? [] : log.Encode(effects.Records, effects.MaySplit);
            return ErrorCode.None;
        }
        catch (Exception e)
        {
            // Longer strings than a record can hold, most of all. A lack of memory is not the client's fault, so it may try again.
            events.NotEncoded(log.Topic, log.Partition, work.Entry, e.Message);
            return e is OutOfMemoryException ? ErrorCode.CoordinatorNotAvailable : ErrorCode.InvalidRequest;
        }
    }

    private ErrorCode AppendAndApply(TShard shard, in ShardWork<TShard> work, EncodedBatch batch, Effects effects, ShardContext context)
    {
        var before = log.Required;
        var error = log.Append(batch, transaction: work.Transaction);
        if (error is ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidTxnState or ErrorCode.TransactionCoordinatorFenced)
        {
            // The writer has been fenced, which is no fault of the log.
            return error;
        }

        if (error != ErrorCode.None)
        {
            events.AppendFailed(log.Topic, log.Partition, work.Entry, error);
            return error;
        }

        for (var i = batch.First; i < batch.First + batch.Count && log.Required > before; i++)
        {
            shard.Apply(effects.Records[i], context, effects);
        }

        return ErrorCode.None;
    }

    private void Undo(TShard shard, in ShardWork<TShard> work, Effects failed, ErrorCode error, ShardContext context)
    {
        Refuse(work, failed, error);
        var effects = new Effects();
        foreach (var entry in failed.Touched)
        {
            shard.Restore(entry, error, effects, context);
        }

        foreach (var answer in effects.Answers)
        {
            answer.Give();
        }
    }

    // The answers report a decision that does not hold.
    private static void Refuse(in ShardWork<TShard> work, Effects failed, ErrorCode error)
    {
        work.Fail(error);
        foreach (var answer in failed.Answers)
        {
            answer.Fail(error);
        }
    }

    // Also an answer without records may tell of something that is not committed yet.
    private void Give(List<Answer> answers, IPAddress? network)
    {
        var bytes = 0L;
        foreach (var answer in answers)
        {
            if (answer.IsRefusal)
            {
                answer.Give();
            }
            else
            {
                bytes += answer.Bytes;
            }
        }

        answers.RemoveAll(static answer => answer.IsRefusal);
        if (answers.Count == 0)
        {
            return;
        }

        var committed = log.CommittedAsync(commitTimeout);
        if (committed.IsCompletedSuccessfully)
        {
            GiveAll(answers, committed.Result);
            return;
        }

        if (!waiting.TryTake(bytes, network))
        {
            // A slow flush has the same outcome: the decision holds, and its clients ask again.
            events.NoRoomToWait(log.Topic, log.Partition);
            GiveAll(answers.FindAll(static answer => answer.Bytes > 0), ErrorCode.CoordinatorNotAvailable);
            (answers, bytes) = (answers.FindAll(static answer => answer.Bytes == 0), 0);
        }

        _ = GiveLaterAsync(committed, answers, bytes, network);
    }

    private async Task GiveLaterAsync(ValueTask<ErrorCode> committed, List<Answer> answers, long bytes, IPAddress? network)
    {
        try
        {
            GiveAll(answers, await committed.ConfigureAwait(false));
        }
        finally
        {
            waiting.GiveBack(bytes, network);
        }
    }

    /// <summary>Gives each answer, or its error.</summary>
    public static void GiveAll(List<Answer> answers, ErrorCode error)
    {
        foreach (var answer in answers)
        {
            if (error == ErrorCode.None)
            {
                answer.Give();
            }
            else
            {
                answer.Fail(CoordinatorErrors.ToClient(error));
            }
        }
    }
}
