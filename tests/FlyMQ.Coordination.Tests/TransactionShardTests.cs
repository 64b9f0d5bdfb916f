using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Tests;

/// <summary>The transaction coordinator's decisions. A move loads a new shard from the bytes of the log.</summary>
public sealed class TransactionShardTests : ITransactionListener, ITopicLookup
{
    private const string Id = "billing";
    private const int TimeoutMs = 60_000;

    private readonly List<(byte[] Key, byte[]? Value)> _log = [];
    private readonly List<TransactionState> _decided = [];
    private readonly GroupMemory _openMemory = new(1 << 18);
    private GroupMemory _memory = new(1 << 20);
    private TransactionShard _shard;
    private long _nowMs,
        _unixMs = 1_800_000_000_000,
        _doubtMs,
        _lastProducerId;

    public TransactionShardTests() => _shard = NewShard();

    private ShardContext Now => new(_nowMs, _unixMs, this, 1 << 20) { DoubtMs = _doubtMs };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_move_during_a_jump_of_the_clock_forgets_no_id_and_aborts_nothing(bool isOpen)
    {
        var producer = Init().Producer;
        if (isOpen)
        {
            Add(producer);
        }

        _unixMs += _doubtMs = (long)TimeSpan.FromDays(30).TotalMilliseconds;
        Move();
        Pass(1000);

        Assert.Empty(_decided);
        Assert.Equal(ErrorCode.None, Add(producer, partition: 1).Error);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(900_001)]
    public void A_time_out_outside_the_limits_changes_nothing(int timeoutMs)
    {
        Assert.Equal(ErrorCode.InvalidTransactionTimeout, Init(timeoutMs: timeoutMs).Error);
        Assert.Empty(_log);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_wrong_producer_epoch_or_state_changes_nothing(bool version2)
    {
        var old = Init().Producer;
        var producer = Init().Producer;
        var records = _log.Count;
        var first = version2 ? ErrorCode.ConcurrentTransactions : ErrorCode.InvalidTxnState;
        Assert.Equal(first, End(producer, commits: true, version2).Error);
        Assert.Equal(ErrorCode.InvalidTxnState, End(producer, commits: true, version2).Error);
        Assert.Equal(ErrorCode.ProducerFenced, End(old, commits: false, version2).Error);
        Assert.Equal(ErrorCode.ProducerFenced, Add(old).Error);
        Assert.Equal(ErrorCode.ProducerFenced, Init(old).Error);
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, Add(producer with { Id = 99 }).Error);
        Assert.Equal(ErrorCode.TransactionAbortable, _shard.Verify(Id, producer, [("orders", 0)]).Error);
        Assert.Equal(records, _log.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_producer_aborts_the_open_transaction_and_fences_the_old_one(bool version2)
    {
        var old = Init().Producer;
        Add(old);
        Assert.Equal(ErrorCode.ConcurrentTransactions, Init().Error);
        Assert.Equal((false, (short)1), (_decided[0].Commits, _decided[0].Producer.Epoch));
        WriteMarkers();
        Assert.Equal(ErrorCode.ProducerFenced, End(old, commits: false, version2).Error);
        Assert.Equal(old with { Epoch = 2 }, Init().Producer);
        Assert.Equal(ErrorCode.ProducerFenced, Init(old).Error);
    }

    [Fact]
    public void Under_version_2_a_delayed_EndTxn_leaves_the_next_transaction_alone()
    {
        var first = Init().Producer;
        Add(first);
        var second = End(first, commits: true, version2: true).Producer;
        WriteMarkers();
        Assert.Equal(second, End(first, commits: true, version2: true).Producer);
        Add(second);
        Assert.Equal(ErrorCode.ProducerFenced, End(first, commits: true, version2: true).Error);
        Assert.Equal(TransactionStatus.Ongoing, _shard.Find(Id)!.Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_successor_asks_for_the_markers_again(bool version2)
    {
        var producer = Init().Producer;
        Add(producer);
        End(producer, commits: true, version2);
        _decided.Clear();
        Move();
        Pass(0);
        Assert.Equal([("orders", 0)], Assert.Single(_decided).Partitions);
        WriteMarkers();
        Assert.Equal(ErrorCode.None, End(producer, commits: true, version2).Error);
        Assert.Equal(ErrorCode.InvalidTxnState, End(producer, commits: false, version2).Error);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_abandoned_transaction_times_out_although_the_clock_was_set_back(bool version2, bool moves)
    {
        var producer = Init().Producer;
        Add(producer);
        _unixMs -= 3_600_000;
        if (moves)
        {
            Move();
        }

        Pass(TimeoutMs - 1);
        Add(producer, partition: 1);
        Assert.Empty(_decided);
        Pass(1);
        Assert.False(Assert.Single(_decided).Commits);
        WriteMarkers();
        Assert.Equal(ErrorCode.ProducerFenced, Add(producer).Error);
        Assert.Equal(ErrorCode.ProducerFenced, End(producer, commits: true, version2).Error);
        Assert.Equal(producer with { Epoch = 1 }, Init(producer).Producer);
    }

    [Fact]
    public void A_commit_at_the_last_epoch_gives_a_new_producer_id_and_its_retry_is_recognised()
    {
        var last = AtLastEpoch();
        Add(last);
        var next = End(last, commits: true, version2: true).Producer;
        Assert.Equal(new ProducerIdentity(last.Id + 1, 0), next);
        Assert.Equal(last with { Epoch = short.MaxValue }, _decided[0].Producer);
        Move();
        Assert.Equal(ErrorCode.ConcurrentTransactions, Add(next).Error);
        WriteMarkers();
        Move();
        Assert.Equal(next, End(last, commits: true, version2: true).Producer);
        Assert.Equal(ErrorCode.None, Add(next).Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_time_out_at_the_last_epoch_gives_a_new_producer_id_and_its_retry_is_recognised(bool version2)
    {
        var last = AtLastEpoch();
        Add(last);
        Pass(TimeoutMs);
        WriteMarkers();
        Assert.Equal(ErrorCode.ProducerFenced, Add(last with { Epoch = short.MaxValue }).Error);
        for (var attempt = 0; attempt < 2; attempt++)
        {
            Move();
            var resumed = version2 ? End(last, commits: false, version2) : Init(last);
            Assert.Equal(new ProducerIdentity(last.Id + 1, 0), resumed.Producer);
        }
    }

    [Fact]
    public void Requests_whose_records_the_log_refuses_use_no_epoch()
    {
        var producer = Init().Producer;
        for (var attempt = 0; attempt < 40_000; attempt++)
        {
            _shard.Init(Id, TimeoutMs, ProducerIdentity.None, new Effects(), Now);
        }

        Assert.Equal(producer with { Epoch = 1 }, Init().Producer);
    }

    [Fact]
    public void An_unused_id_expires_and_gives_its_memory_back()
    {
        var producer = Init().Producer;
        Pass(new TransactionOptions().IdExpirationMs - 1);
        Assert.NotNull(_shard.Find(Id));
        Pass(1);
        Assert.Equal((long.MaxValue, 0L), (_shard.NextDeadlineMs(), _memory.Used));
        Move();
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, Add(producer).Error);
    }

    [Fact]
    public void New_ids_wait_while_the_memory_is_full_and_known_ones_go_on()
    {
        var producer = Init().Producer;
        var errors = Enumerable
            .Range(0, 10_000)
            .Select(i =>
                Decide(effects => _shard.Init($"id-{i}", TimeoutMs, ProducerIdentity.None, effects, Now)).Error
            );
        Assert.Equal([ErrorCode.None, ErrorCode.CoordinatorNotAvailable], errors.Distinct());
        Assert.Equal(ErrorCode.None, Add(producer).Error);
    }

    [Fact]
    public void A_load_keeps_more_ids_than_the_memory_holds_and_each_can_run_a_transaction()
    {
        var producer = Init().Producer;
        InitOthers(0, 4000);
        var stored = _shard.All.ToList();

        _memory = new GroupMemory(64 << 10);
        Move();

        Assert.Equal(stored, _shard.All);
        Assert.True(_memory.Used > 10 * _memory.Limit);
        Assert.Equal([ErrorCode.CoordinatorNotAvailable], InitOthers(4000, 1));
        Assert.Equal([ErrorCode.None], InitOthers(0, 1));
        Assert.Equal(ErrorCode.None, Add(producer).Error);
        Assert.Equal(ErrorCode.None, End(producer, commits: true, version2: true).Error);
        WriteMarkers();
        Assert.Equal((TransactionStatus.CompleteCommit, 0), (_shard.Find(Id)!.Status, _openMemory.Used));
    }

    [Fact]
    public void A_transaction_that_has_filled_the_memory_of_open_ones_can_end()
    {
        var producer = Init().Producer;
        var added = Enumerable.Range(0, 3000).Select(partition => ("orders", partition)).Chunk(500);

        var errors = added.Select(some => Decide(effects => _shard.Add(Id, producer, some, effects, Now)).Error);

        Assert.Equal([ErrorCode.None, ErrorCode.CoordinatorNotAvailable], errors.Distinct());
        Assert.Equal(ErrorCode.None, End(producer, commits: false, version2: true).Error);
        WriteMarkers();
        Assert.Equal(0, _openMemory.Used);
    }

    [Fact]
    public void Idle_ids_expire_in_their_order_unless_they_are_used()
    {
        var halfMs = new TransactionOptions().IdExpirationMs / 2;
        InitOthers(0, 100);
        Pass(halfMs);
        InitOthers(90, 20);

        Pass(halfMs);

        Assert.Equal(Enumerable.Range(90, 20).Select(i => $"id-{i}").Order(), _shard.Entries.Order());
        Assert.Equal(_nowMs + halfMs, _shard.NextDeadlineMs());
        Pass(halfMs);
        Assert.Equal((0, 0, 0), (_shard.Entries.Count, _shard.RecordBytes, _memory.Used));
    }

    [Fact]
    public void An_idle_id_keeps_every_field_and_a_compaction_copies_it_until_it_changes()
    {
        var state = new TransactionState(new(7, 6), 5, TransactionStatus.CompleteAbort, _unixMs)
        {
            Previous = new(4, 3),
            StartedMs = 2,
            Number = 1,
            RaisedEpoch = true,
        };
        _log.Add(new TransactionRecord(Id, state).Encode());
        Move();

        var copy = Assert.Single(_shard.RecordsOf(Id));

        Assert.Equal(new TransactionRecord(Id, state), copy);
        Assert.True(_shard.Holds(copy));
        Init();
        Assert.False(_shard.Holds(copy));
    }

    void ITransactionListener.Decided(string transactionalId, TransactionState state) => _decided.Add(state);

    void ITransactionListener.Completed(bool isCommitted) { }

    void ITransactionListener.TimedOut(string transactionalId, TransactionState state) { }

    Guid? ITopicLookup.IdOf(string topic) => Guid.AllBitsSet;

    int ITopicLookup.PartitionsOf(string topic) => 2;

    private TransactionShard NewShard() =>
        new(new TransactionOptions(), () => ++_lastProducerId, this, _memory, _openMemory);

    private ProducerIdentity AtLastEpoch()
    {
        var last = new ProducerIdentity(++_lastProducerId, short.MaxValue - 1);
        _log.Add(
            new TransactionRecord(Id, new TransactionState(last, TimeoutMs, TransactionStatus.Empty, _unixMs)).Encode()
        );
        Move();
        return last;
    }

    private TransactionVerdict Init(ProducerIdentity? expected = null, int timeoutMs = TimeoutMs) =>
        Decide(effects => _shard.Init(Id, timeoutMs, expected ?? ProducerIdentity.None, effects, Now));

    private List<ErrorCode> InitOthers(int first, int count) =>
        [
            .. from i in Enumerable.Range(first, count)
            select Decide(effects => _shard.Init($"id-{i}", TimeoutMs, ProducerIdentity.None, effects, Now)).Error,
        ];

    private TransactionVerdict Add(ProducerIdentity producer, int partition = 0) =>
        Decide(effects => _shard.Add(Id, producer, [("orders", partition)], effects, Now));

    private TransactionVerdict End(ProducerIdentity producer, bool commits, bool version2) =>
        Decide(effects => _shard.End(Id, producer, commits, version2, effects, Now));

    private void WriteMarkers()
    {
        Run(effects => _shard.Complete(Id, _decided[^1], effects, Now));
        _decided.Clear();
    }

    private void Pass(long ms)
    {
        (_nowMs, _unixMs) = (_nowMs + ms, _unixMs + ms);
        foreach (var id in _shard.Due(Now))
        {
            Run(effects => _shard.Tick(id, effects, Now));
        }
    }

    private void Move()
    {
        _shard.Abandon(ErrorCode.NotCoordinator, new Effects());
        _shard = NewShard();
        foreach (var (key, value) in _log)
        {
            _shard.Load(_shard.Decode(key, value is null ? (ReadOnlyMemory<byte>?)null : value)!, Now);
        }

        _shard.Loaded(Now);
    }

    private TransactionVerdict Decide(Func<Effects, TransactionVerdict> decide)
    {
        var verdict = default(TransactionVerdict);
        Run(effects => verdict = decide(effects));
        return verdict;
    }

    private void Run(Action<Effects> decide)
    {
        var effects = new Effects();
        decide(effects);
        foreach (var record in effects.Records)
        {
            _log.Add(record.Encode());
            _shard.Apply(record, Now, effects);
        }

        effects.Answers.ForEach(answer => answer.Give());
    }
}
