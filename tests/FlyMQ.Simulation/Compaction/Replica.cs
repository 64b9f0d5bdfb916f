using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Compaction;

/// <summary>One of three replicas of a compacted partition, with the real fetcher and session. The test carries their messages.</summary>
internal sealed class Replica
{
    private readonly int _id;
    private ReplicaFetcher _fetcher = null!;
    private (Replica Leader, ReplicaSession Session)? _connection;
    private LeaderEpoch _epoch;
    private long _brokerEpoch;

    public Replica(int id)
    {
        _id = id;
        Begin();
    }

    public CompactedLog Log { get; } = new();

    public Partition Partition { get; private set; } = null!;

    public LeaderEpoch UncleanEpoch { get; set; } = new(int.MaxValue);

    /// <summary>This replica is new or has lost records. It counts from the next assignment on.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>A leader has had the incomplete log deleted.</summary>
    public bool IsDiscarded { get; private set; }

    public static void Elect(int leader, int epoch, params Replica[] inSync)
    {
        foreach (var replica in inSync)
        {
            replica.Assign(leader, epoch, [.. inSync.Select(member => member._id)]);
        }
    }

    public void Assign(int leader, int epoch, params int[] inSync)
    {
        (_epoch, _connection) = (new LeaderEpoch(epoch), null);
        var assignment = new ReplicaAssignment(_id, leader, _epoch, epoch, [1, 2, 3], [.. inSync], [])
        {
            UncleanEpoch = UncleanEpoch,
            IsIncomplete = IsIncomplete,
        };
        Assert.True(Partition.Assign(assignment));
        _fetcher.Follow(Partition, _epoch);
        _fetcher.ResetSession();
    }

    public void Restart()
    {
        Log.Restart();
        Begin();
    }

    public AppendOutcome Produce(string words, long producer = -1, int sequence = -1)
    {
        var batch = Entry.Batch(words, Log.NowMs, producer, sequence);
        var outcome = Partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(RequiredAcks: 1));
        Assert.Equal(ErrorCode.None, outcome.Error);
        Log.Store.FlushOnce();
        return outcome;
    }

    /// <summary>Fetches until it has the leader's records and high watermark.</summary>
    public void Fetch(Replica leader)
    {
        for (var i = 0; i < 4; i++)
        {
            FetchOnce(leader);
            Log.Store.FlushOnce();
        }

        Assert.Equal(
            ((IsDiscarded ? this : leader).Log.Log.EndOffset, null, null),
            (Log.Log.EndOffset, Log.Log.FenceReason, leader.Log.Log.FenceReason)
        );
    }

    /// <summary>Appends one answer, and does not flush it.</summary>
    /// <returns>True if the leader would send that answer without waiting.</returns>
    public bool FetchOnce(Replica leader, bool mayJoin = false, Action? meanwhile = null)
    {
        if (_connection?.Leader != leader)
        {
            var partitions = new PartitionSet();
            partitions.Add(leader.Partition);
            _connection = (leader, new ReplicaSession(_id, partitions, () => { }));
        }

        Confirm();
        leader.Confirm();
        var (request, answer) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        _fetcher.WriteFetch(request, _brokerEpoch);
        var session = _connection.Value.Session;
        var isDue = !session.Begin(request.WrittenSpan, answer) || session.Collect(answer, mayJoin);
        meanwhile?.Invoke();
        _fetcher.Apply(answer.WrittenMemory);
        return isDue;
    }

    /// <summary>Completes when the next fetch may be sent.</summary>
    public Task PrepareFetchAsync(bool isEarly)
    {
        _fetcher.IsEarly = isEarly;
        return _fetcher.WhenFlushedAsync(int.MaxValue).AsTask();
    }

    /// <summary>Takes a committed batch from a leader that the test stands for.</summary>
    public void Receive(byte[] batch, long? offset = null, long? highWatermark = null)
    {
        RecordBatchHeader.Stamp(batch, offset is { } given ? new Offset(given) : Log.Log.EndOffset, _epoch);
        var answer = new ArrayBufferWriter<byte>();
        _fetcher.WriteFetch(new ArrayBufferWriter<byte>(), _brokerEpoch);
        new ReplicaAnswer(
            Partition.Id,
            ReplicaAnswerKind.Records,
            _epoch,
            highWatermark is { } committed ? new Offset(committed) : new Offset(long.MaxValue),
            Length: batch.Length
        ).Write(answer);
        answer.Write(batch);
        Assert.True(_fetcher.Apply(answer.WrittenMemory));
        Log.Store.FlushOnce();
    }

    private void Begin()
    {
        var producers = new ProducerOptions { Expiration = TimeSpan.FromDays(1000) };
        Partition = new Partition(
            Log.Log,
            new PartitionRules { Compact = true },
            producers,
            Log.Time,
            NullLogger.Instance
        );
        _fetcher = new ReplicaFetcher(Log.Store, (_, _) => Discard());
        _brokerEpoch++;
    }

    // As the next generation of a node's folder does.
    private void Confirm()
    {
        if (ConfirmedLog.NextOf(Partition) is { } log)
        {
            Partition.Confirm(log);
        }
    }

    private void Discard()
    {
        Assert.True(IsIncomplete, "The leader has the log deleted.");
        IsDiscarded = true;
    }
}
