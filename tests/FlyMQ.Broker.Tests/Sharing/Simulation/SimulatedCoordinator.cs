using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>A real shard with a log of which a part is committed. It does what the shard's runner does.</summary>
internal sealed class SimulatedCoordinator : ITopicLookup
{
    /// <summary>The name has a colon, which a key of text would trip over.</summary>
    public const string Group = "a:b";

    public static readonly TopicIdPartition Partition = new(new Guid("00000000-0000-0000-0000-00000000000a"), 0);

    private readonly Random _random;
    private readonly List<(byte[] Key, byte[]? Value)> _log = [];
    private readonly Queue<Action> _answers = [];

    /// <summary>Has the committed records only.</summary>
    private readonly GroupShard _durable;
    private GroupShard _shard;
    private int _committed;

    public SimulatedCoordinator(Random random)
    {
        _random = random;
        _shard = NewShard();
        _durable = NewShard();
    }

    public ShardContext Context => new(0, 0, this, int.MaxValue);

    public bool MayFail { get; set; }

    public SharePosition? Position => PositionIn(_shard);

    public SharePosition? Committed => PositionIn(_durable);

    public Guid? IdOf(string topic) => Partition.TopicId;

    public int PartitionsOf(string topic) => 1;

    public string? NameOf(Guid id) => "jobs";

    /// <param name="answer">Is called when all that the decision saw is committed, and never after a failure.</param>
    public void Decide<T>(Func<ShardShares, Effects, T> decide, Action<T> answer)
    {
        var effects = new Effects();
        var result = decide(_shard.Shares, effects);
        var appended =
            MayFail && _random.Next(15) == 0 ? _random.Next(effects.Records.Count + 1) : effects.Records.Count;
        foreach (var record in effects.Records.Take(appended))
        {
            _log.Add(record.Encode());
            _shard.Apply(record, Context, effects);
        }

        _shard.NextDeadlineMs();
        if (appended == effects.Records.Count)
        {
            _answers.Enqueue(() => answer(result));
        }
    }

    /// <summary>Decides, and commits at once.</summary>
    public T Answer<T>(Func<ShardShares, Effects, T> decide)
    {
        List<T> answers = [];
        Decide(decide, answers.Add);
        Commit();
        return answers.Single();
    }

    public void Commit()
    {
        CommitUpTo(_log.Count);
        while (_answers.TryDequeue(out var answer))
        {
            answer();
        }
    }

    /// <summary>The next coordinator has all committed records, and perhaps some more.</summary>
    public void CutPower()
    {
        CommitUpTo(_random.Next(_committed, _log.Count + 1));
        _log.RemoveRange(_committed, _log.Count - _committed);
        _answers.Clear();
        _shard = Load();
    }

    /// <summary>Replaces the log with the records that the shard holds, in any order.</summary>
    public void Compact()
    {
        Commit();
        var records = _shard.RecordsOf(Group).Where(_shard.Holds).Select(record => record.Encode()).ToArray();
        _random.Shuffle(records);
        _log.Clear();
        _log.AddRange(records);
        _committed = _log.Count;
    }

    public bool IsLoadable()
    {
        static IEnumerable<string> StateOf(GroupShard shard) =>
            shard
                .RecordsOf(Group)
                .Select(record => record.Encode())
                .Select(record => Convert.ToHexString([.. record.Key, .. record.Value!]))
                .Order(StringComparer.Ordinal)
                .Append($"{shard.RecordBytes} {shard.MemoryBytes}");

        return StateOf(_shard).SequenceEqual(StateOf(Load()));
    }

    private static SharePosition? PositionIn(GroupShard shard) =>
        shard.Shares.Find(Group)?.Positions.Partitions.GetValueOrDefault(Partition);

    private void CommitUpTo(int end)
    {
        for (; _committed < end; _committed++)
        {
            Load(_durable, _log[_committed]);
        }
    }

    private GroupShard NewShard() => new(new GroupOptions(), () => new Guid(_random.Next(), 0, 0, new byte[8]));

    private GroupShard Load()
    {
        var shard = NewShard();
        _log.ForEach(record => Load(shard, record));
        shard.Loaded(Context);
        shard.NextDeadlineMs();
        return shard;
    }

    private void Load(GroupShard shard, (byte[] Key, byte[]? Value) record) =>
        shard.Load(shard.Decode(record.Key, record.Value is { } value ? value : (ReadOnlyMemory<byte>?)null)!, Context);
}
