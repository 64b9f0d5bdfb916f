using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>One attempt to produce a batch. Its broker's side stands for <c>ProduceRound</c>.</summary>
internal sealed class ProduceRequest(Ledger ledger, Batch batch, int timeoutMs)
{
    public Batch Batch => batch;

    public TransactionGuard? Guard { get; init; }

    public AppendOutcome Outcome { get; private set; }

    /// <summary>Null until the broker has its answer.</summary>
    public ErrorCode? Error { get; private set; }

    /// <summary>The broker led in the partition's newest epoch, so it knew all that was committed.</summary>
    public bool HasMetCurrentLeader { get; private set; }

    /// <param name="waitsAfterMs">A request with several partitions waits for one after the other.</param>
    public void Handle(BrokerProcess process, Partition partition, long connection, int waitsAfterMs, Action answer)
    {
        var before = partition.View;
        HasMetCurrentLeader =
            before.IsLeader
            && before.LeaderEpoch == process.Cluster.Quorum.Topic!.Partitions[ledger.Partition].LeaderEpoch;
        var options = new AppendOptions(batch.Acks) { Connection = connection, Transaction = Guard };
        Outcome = partition.Append(new ReadOnlySequence<byte>(batch.Bytes), options);
        if (Outcome.Error != ErrorCode.None)
        {
            process.World.Details?.Tell($"Node {process.Machine} refuses {batch}: {Outcome.Error}.");
            Error = Outcome.Error;
            answer();
            return;
        }

        if (Outcome.Required <= before.EndOffset)
        {
            process.World.Count(Happening.RecognisedRetry);
        }

        process.Start(Acknowledge(partition, waitsAfterMs, answer));
    }

    private IEnumerable<Wait> Acknowledge(Partition partition, int waitsAfterMs, Action answer)
    {
        if (waitsAfterMs > 0)
        {
            yield return Wait.For(waitsAfterMs);
        }

        var (required, epoch) = (Outcome.Required, Outcome.LeaderEpoch);
        var waiting = (
            batch.Acks == -1
                ? partition.WaitForAsync(required, epoch, timeoutMs, CancellationToken.None)
                : partition.WaitForFlushAsync(required, epoch, timeoutMs, CancellationToken.None)
        ).AsTask();
        yield return Wait.Until(() => waiting.IsCompleted);
        Error = waiting.Done();
        if (Error == ErrorCode.None)
        {
            ledger.Acknowledge(batch, Outcome.BaseOffset);
            if (partition.View.LeaderEpoch == epoch && partition.Log.FlushedOffset < required)
            {
                ledger.Fail($"The leader has acknowledged {batch} before its own flush.");
            }
        }

        answer();
    }
}
