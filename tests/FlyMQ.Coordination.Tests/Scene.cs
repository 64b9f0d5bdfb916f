using System.Text;
using System.Text.RegularExpressions;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Tests;

/// <summary>
/// A shard with its log and its clock. Whatever is asked and answered becomes a line of a story: requests at the margin, answers that wait for others
/// indented. Member ids are shortened: <c>a#2</c> is client a's, the second id that was handed out.
/// </summary>
internal sealed partial class Scene : ITopicLookup
{
    public const long Start = 1_800_000_000_000;

    /// <summary>The options of groups in these stories. A new group waits three seconds for more members, as Kafka's does.</summary>
    public static readonly GroupOptions Patient = new() { InitialRebalanceDelayMs = 3000 };

    private readonly GroupOptions _options;
    private readonly List<string> _story = [];
    private int _ids;
    private long _clockIsAheadMs;

    public Scene(GroupOptions? options = null)
    {
        _options = options ?? Patient;
        Shard = NewShard(OffsetMemory);
    }

    public GroupShard Shard { get; private set; }

    public long Now { get; private set; } = Start;

    /// <summary>The records that a partition of <c>__consumer_offsets</c> would hold.</summary>
    public List<(byte[] Key, byte[]? Value)> Log { get; } = [];

    /// <summary>The default limit of a partition of <c>__consumer_offsets</c>.</summary>
    public int MaxRecordBytes { get; init; } = 1_048_588;

    /// <summary>The host of the next joins and commits.</summary>
    public string Host { get; set; } = "host";

    public GroupMemory Memory { get; } = new(1 << 20);

    public GroupMemory OffsetMemory { get; } = new(1 << 20);

    /// <summary>Has the next records that are decided not make it into the log.</summary>
    public bool NextAppendFails { get; set; }

    /// <summary>The number of times that soft state was given up, of one group or of all.</summary>
    public int Losses { get; private set; }

    /// <summary>The ids of topics; null for one that is gone. Others exist.</summary>
    public Dictionary<string, Guid?> Topics { get; } = [];

    /// <inheritdoc cref="ShardContext.Timestamp"/>
    public long Timestamp { get; set; }

    public ShardContext Context => new(Now - Start, Now + _clockIsAheadMs, this, MaxRecordBytes) { Timestamp = Timestamp, DoubtMs = DoubtMs };

    /// <inheritdoc cref="ShardContext.DoubtMs"/>
    public long DoubtMs { get; set; }

    /// <summary>The partitions of every topic.</summary>
    public const int Partitions = 100;

    Guid? ITopicLookup.IdOf(string topic) => Topics.GetValueOrDefault(topic, Guid.AllBitsSet);

    int ITopicLookup.PartitionsOf(string topic) => Topics.GetValueOrDefault(topic, Guid.AllBitsSet) is null ? 0 : Partitions;

    /// <summary>Called with every record once it is applied.</summary>
    public Action<CoordinatorRecord>? Applied { get; set; }

    /// <summary>Called with every client that is told that it leads.</summary>
    public Action<Client>? Led { get; set; }

    public static byte[] Subscription(params string[] topics) => VersionPrefixed.Encode(new ConsumerProtocolSubscription { Topics = [.. topics] }, 1);

    public Client Client(string name, string group = "g") => new(this, name, group);

    /// <summary>A client whose group instance id is its name with a capital letter.</summary>
    public Client Static(string name, string group = "g") => new(this, name, group) { InstanceId = name.ToUpperInvariant() };

    /// <summary>Brings clients together into a stable group of generation 1; the first leads.</summary>
    public void Settle(params Client[] clients)
    {
        foreach (var client in clients)
        {
            client.Join();
        }

        Pass(2 * _options.InitialRebalanceDelayMs);
        foreach (var client in clients.Reverse())
        {
            client.Sync();
            Assert.Equal(1, client.Generation);
        }

        Assert.All(clients, client => Assert.NotEmpty(client.Assignment));
        _story.Clear();
    }

    /// <summary>Lets time go by, as the shard's runner does: a tick for whatever is due, at every deadline.</summary>
    public void Pass(long ms)
    {
        _story.Add($"{ms} ms");
        var end = Now + ms;
        while (true)
        {
            foreach (var entry in Shard.Due(Context))
            {
                Decide(effects => Shard.Tick(entry, effects, Context));
            }

            Assert.Empty(Shard.Due(Context));
            var wait = Shard.NextDeadlineMs() - Context.NowMs;
            if (wait > end - Now)
            {
                Now = end;
                return;
            }

            Now += wait;
        }
    }

    /// <summary>Somebody sets the machine's clock.</summary>
    public void SetClock(long unixMs) => _clockIsAheadMs = unixMs - Now;

    public void Expire()
    {
        _story.Add("offsets expire");
        foreach (var entry in Shard.Entries.ToList())
        {
            Decide(effects => Shard.Upkeep(entry, effects, Context));
        }
    }

    /// <summary>Writes all that the shard holds into its log again. The old records go then, unless there was a crash before that.</summary>
    public void Compact(bool withOldRecords)
    {
        _story.Add("the log is compacted");
        if (!withOldRecords)
        {
            Log.Clear();
        }

        Log.AddRange(Shard.Entries.SelectMany(Shard.RecordsOf).Select(record => record.Encode()));
    }

    public void Reload()
    {
        _story.Add("the shard is loaded again");
        var effects = new Effects();
        Shard.Abandon(ErrorCode.NotCoordinator, effects);
        effects.Answers.ForEach(answer => answer.Give());
        Assert.Empty(Shard.Entries);
        Shard = Replayed(offsetMemory: OffsetMemory);
        Losses++;
    }

    /// <summary>The shard that another node loads from the log. A compacted log has the last record of each key, without deletions.</summary>
    public GroupShard Replayed(bool compacted = false, GroupMemory? offsetMemory = null)
    {
        var shard = NewShard(offsetMemory);
        var records = compacted
            ? Log.Index().GroupBy(r => Convert.ToHexString(r.Item.Key)).Select(g => g.Last()).Where(r => r.Item.Value is not null).OrderBy(r => r.Index).Select(r => r.Item)
            : Log;
        foreach (var (key, value) in records)
        {
            // Without the cast the absence of a value would become an empty value.
            shard.Load(shard.Decode(key, value is null ? (ReadOnlyMemory<byte>?)null : value)!, Context);
        }

        shard.Loaded(Context);
        return shard;
    }

    public ErrorCode Commit(string group, string topic, int partition, long offset, string metadata = "", Guid topicId = default)
        => Committed(group, -1, "", null, new OffsetToCommit(topic, partition, offset, -1, metadata, topicId));

    public ErrorCode Committed(string group, int generation, string memberId, string? instanceId, OffsetToCommit offset)
    {
        var problems = new ErrorCode[1];
        var error = Decide(effects => Shard.CommitOffsets(group, generation, memberId, instanceId, [offset], problems, effects, Context, Host));
        return error == ErrorCode.None ? problems[0] : error;
    }

    public OffsetCommitValue? CommittedOffset(string group, string topic, int partition) => Shard.CommittedBy(group)?.Of(topic, Context)?.Invoke(partition);

    /// <summary>The offsets of a group, <c>topic-partition=offset</c>, in order.</summary>
    public string Offsets(string group)
        => string.Join(' ', Shard.AllCommittedOffsets(group, Context).Select(o => $"{o.Topic}-{o.Partition}={o.Value.Offset}").Order(StringComparer.Ordinal));

    public string Groups() => string.Join(", ", Shard.List().Select(g => $"{g.GroupId} {g.State}").Order(StringComparer.Ordinal));

    /// <summary>Decides, appends, applies and answers as the shard's runner does. When the append fails, deletions may have made it into the log in part.</summary>
    public T Decide<T>(Func<Effects, T> decide)
    {
        var effects = new Effects();
        var result = decide(effects);
        var fails = NextAppendFails && effects.Records.Count > 0;
        var appended = !fails ? effects.Records.Count : effects.MaySplit ? effects.Records.Count / 2 : 0;
        Log.AddRange(effects.Records.Take(appended).Select(record => record.Encode()));
        for (var i = 0; i < appended; i++)
        {
            Shard.Apply(effects.Records[i], Context, effects);
            Applied?.Invoke(effects.Records[i]);
        }

        if (!fails)
        {
            effects.Answers.ForEach(answer => answer.Give());
            Shard.NextDeadlineMs();
            return result;
        }

        NextAppendFails = false;
        effects.Answers.ForEach(answer => answer.Fail(ErrorCode.NotCoordinator));
        var restored = new Effects();
        foreach (var entry in effects.Touched)
        {
            Shard.Restore(entry, ErrorCode.NotCoordinator, restored, Context);
            Losses++;
        }

        restored.Answers.ForEach(answer => answer.Give());
        Shard.NextDeadlineMs();
        return result;
    }

    public void Decide(Action<Effects> decide) => Decide(effects =>
    {
        decide(effects);
        return true;
    });

    public void Line(string text) => _story.Add(Shorten(text));

    public string Story => string.Join('\n', _story);

    /// <summary>Checks what happened since this was last asked.</summary>
    public void Tells(string story)
    {
        Assert.Equal(story, Story);
        _story.Clear();
    }

    public static string Shorten(string text) => MemberId().Replace(text, static m => $"#{int.Parse(m.Groups[1].Value)}");

    // A shard that is loaded only for a comparison counts in neither memory.
    private GroupShard NewShard(GroupMemory? offsetMemory) =>
        new(_options, () => new Guid($"00000000-0000-0000-0000-{++_ids:D12}"), offsetMemory is null ? null : Memory, listener: null, offsetMemory);

    [GeneratedRegex("-00000000-0000-0000-0000-([0-9]{12})")]
    private static partial Regex MemberId();
}

/// <summary>A member of a group, or one that would be: it remembers what it was told, and says that with its next request.</summary>
internal sealed class Client(Scene scene, string name, string group)
{
    private JoinGroupResponse? _joined;

    public string? InstanceId { get; init; }

    public string MemberId { get; set; } = "";

    public int Generation { get; set; } = -1;

    public string ProtocolType { get; set; } = "consumer";

    public List<(string Name, byte[] Metadata)> Protocols { get; set; } = [("range", Scene.Subscription("orders"))];

    public int SessionTimeoutMs { get; set; } = 10_000;

    public int RebalanceTimeoutMs { get; set; } = 60_000;

    /// <summary>True for clients since JoinGroup 4.</summary>
    public bool RequiresKnownMemberId { get; init; }

    public bool KnowsSkipAssignment { get; init; } = true;

    public string Name => name;

    public string Group => group;

    public string Assignment { get; private set; } = "";

    /// <summary>The error in the answer to the last request.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>Requests that wait for their answer.</summary>
    public int Waiting { get; private set; }

    public bool Leads => _joined is not null && _joined.Leader == MemberId;

    public IReadOnlyList<string> Told => [.. _joined!.Members.Select(m => m.MemberId)];

    public bool SkipsAssignment => _joined is { SkipAssignment: true };

    public Client Supports(params string[] protocols)
    {
        Protocols = [.. protocols.Select(p => (p, Scene.Subscription("orders")))];
        return this;
    }

    public Client Reads(params string[] topics)
    {
        Protocols = [.. Protocols.Select(p => (p.Name, Scene.Subscription(topics)))];
        return this;
    }

    public void Join()
    {
        scene.Line($"{name} joins{(MemberId.Length == 0 ? "" : $" as {MemberId}")}");
        var request = new JoinRequest(
            group, MemberId, InstanceId, name, scene.Host, SessionTimeoutMs, RebalanceTimeoutMs, ProtocolType, Protocols, RequiresKnownMemberId, KnowsSkipAssignment);
        var reply = Once<JoinGroupResponse>(Joined);
        scene.Decide(effects => scene.Shard.Join(request, reply, effects, scene.Context));
    }

    /// <summary>A leader assigns <c>id@generation</c> to everybody it knows of.</summary>
    public void Sync(string? protocolType = null, string? protocolName = null)
    {
        scene.Line($"{name} syncs");
        var assignments = Leads ? Told.ToDictionary(id => id, id => Encoding.UTF8.GetBytes($"{Scene.Shorten(id)}@{Generation}")) : [];
        var reply = Once<SyncGroupResponse>(Synced);
        scene.Decide(effects => scene.Shard.Sync(group, Generation, MemberId, InstanceId, protocolType, protocolName, assignments, reply, effects, scene.Context));
    }

    public ErrorCode Heartbeat()
    {
        Error = scene.Shard.Heartbeat(group, Generation, MemberId, InstanceId, scene.Context);
        scene.Line($"{name} heartbeats: {Error}");
        return Error;
    }

    public ErrorCode Leave(bool byInstance = false)
    {
        var error = scene.Decide(effects => scene.Shard.Leave(group, [(byInstance ? "" : MemberId, InstanceId)], effects, scene.Context)[0]);
        scene.Line($"{name} leaves: {error}");
        return error;
    }

    public ErrorCode Commit(string topic, int partition, long offset)
    {
        var error = scene.Committed(group, Generation, MemberId, InstanceId, new OffsetToCommit(topic, partition, offset, 3, "", Guid.Empty));
        scene.Line($"{name} commits {topic}-{partition}={offset}: {error}");
        return error;
    }

    private void Joined(JoinGroupResponse answer)
    {
        Error = answer.ErrorCode;
        if (answer.ErrorCode == ErrorCode.MemberIdRequired)
        {
            MemberId = answer.MemberId;
        }

        if (answer.ErrorCode != ErrorCode.None)
        {
            scene.Line($"  {name}: {answer.ErrorCode}");
            return;
        }

        (_joined, MemberId, Generation, Assignment) = (answer, answer.MemberId, answer.GenerationId, "");
        var role = answer.Leader == MemberId ? $"leads {string.Join(' ', Told)}" : $"follows {answer.Leader}";
        Assert.True(Leads || Told.Count == 0, "only a leader is told of the others");
        if (Leads)
        {
            scene.Led?.Invoke(this);
        }

        scene.Line($"  {name}: {MemberId} in generation {Generation}, {answer.ProtocolName}, {role}{(answer.SkipAssignment ? ", has nothing to assign" : "")}");
    }

    private void Synced(SyncGroupResponse answer)
    {
        Error = answer.ErrorCode;
        Assignment = answer.ErrorCode == ErrorCode.None ? Encoding.UTF8.GetString(answer.Assignment) : "";
        scene.Line($"  {name}: {(answer.ErrorCode == ErrorCode.None ? $"gets {Assignment}" : answer.ErrorCode)}");
    }

    private Action<T> Once<T>(Action<T> take)
    {
        var answered = false;
        Waiting++;
        return answer =>
        {
            Assert.False(answered, "a request is answered once");
            answered = true;
            Waiting--;
            take(answer);
        };
    }
}
