using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Groups;

/// <summary>The options of the coordinator itself, and those of its groups.</summary>
public sealed record CoordinatorOptions
{
    public GroupOptions Groups { get; init; } = new();

    /// <summary>The memory that the members of all groups may take.</summary>
    public long MemberMemoryBytes { get; init; } = 256L << 20;

    /// <summary>The memory for assignments that are decoded for metrics. It is separate from the memory of members, so that metrics never prevent a join.</summary>
    public long AssignmentMemoryBytes => MemberMemoryBytes / 2;

    /// <summary>The memory that the committed offsets of all groups may take.</summary>
    public long OffsetMemoryBytes { get; init; } = 1L << 30;

    /// <summary>The memory for the unfinished records of share groups, in the partitions that this node leads.</summary>
    public long ShareWindowBytes => OffsetMemoryBytes;

    public TransactionOptions Transactions { get; init; } = new();

    public int CommitTimeoutMs { get; init; } = 5000;

    public long ExpirationCheckIntervalMs { get; init; } = 600_000;
}

/// <summary>
/// The groups that this node coordinates: one shard for each partition of <c>__consumer_offsets</c> that it leads; a group belongs to the partition that its id
/// hashes to, as in Kafka.
/// </summary>
public sealed partial class GroupCoordinator : IAsyncDisposable
{
    /// <summary>The most groups that a shard decides on at once. Other requests wait for some milliseconds meanwhile.</summary>
    private const int AskedTogether = 5000;

    /// <summary>The offsets and members after which such a decision ends. The groups that are left are the next question.</summary>
    private const int SizeTogether = 10_000;

    /// <summary>About the memory that any request takes in a shard's queue.</summary>
    private const int WorkBytes = 1024;

    private const string MemberMemoryKey = "groups.member_memory_bytes", OffsetMemoryKey = "offsets.memory_bytes";

    private readonly IMetadataQuorum _metadata;
    private readonly ITailMemory _tails;
    private readonly ShardBacklogMemory _backlogs;
    private readonly CoordinatorOptions _options;
    private readonly TimeProvider _time;
    private readonly CoordinatorEvents _events;
    private readonly ShardTable<ShardRunner<GroupShard>> _shards = new(TopicNames.ConsumerOffsets);

    private readonly ShardBacklogMemory _asked;
    private readonly ShardLoads _loads;
    private readonly MemoryBudget _answers, _answerReserve;
    private readonly ImageTopics _topics;
    private readonly GroupMemory _members;
    private readonly GroupMemory _offsets;
    private readonly GroupMemory _assignments;
    private readonly ITimer _upkeep;

    public GroupCoordinator(IMetadataQuorum metadata, ITailMemory tails, CoordinatorOptions options, WorkLimits work, GroupMetrics metrics, TimeProvider time, ILoggerFactory loggers)
    {
        Metrics = metrics;
        _metadata = metadata;
        _tails = tails;
        _topics = new ImageTopics(metadata);
        _options = options;
        (_backlogs, _asked) = (new ShardBacklogMemory(work.GroupBacklogBytes), new ShardBacklogMemory(work.GroupBacklogBytes));
        (_answers, _answerReserve) = (new MemoryBudget(work.ListingBytes), new MemoryBudget(work.ListingBytes / 4));
        _time = time;
        _events = new CoordinatorEvents(loggers.CreateLogger("FlyMQ.Groups"));
        _members = new GroupMemory(options.MemberMemoryBytes, new FullMemoryWarning(MemberMemoryKey, options.MemberMemoryBytes, _events.MemoryFull, time).Refused);
        _offsets = new GroupMemory(options.OffsetMemoryBytes, new FullMemoryWarning(OffsetMemoryKey, options.OffsetMemoryBytes, _events.MemoryFull, time).Refused);
        _assignments = new GroupMemory(options.AssignmentMemoryBytes);
        _loads = new ShardLoads(LoadingShards(work, options), _offsets, _members);
        var interval = TimeSpan.FromMilliseconds(Math.Min(options.ExpirationCheckIntervalMs, int.MaxValue));
        _upkeep = time.CreateTimer(static state => ((GroupCoordinator)state!).AskForUpkeep(), this, interval, interval);
    }

    public GroupMetrics Metrics { get; }

    /// <summary>The node whose configuration holds for the groups.</summary>
    public int NodeId { get; init; }

    /// <summary>Hears of a share group and a partition with unwritten dead letters, on a shard's thread.</summary>
    public Action<string, TopicIdPartition>? LettersAwaited { get; set; }

    /// <summary>Hears of a share group whose assignment needs the bounds of some logs, on a shard's thread.</summary>
    public Action<string, List<TopicIdPartition>>? BoundsAwaited { get; set; }

    /// <summary>The settings of consumer groups that have none of their own.</summary>
    public ConsumerGroupOptions ConsumerOptions => _options.Groups.Consumer;

    /// <summary>One for each partition of <c>__consumer_offsets</c> that this node leads.</summary>
    public int ShardCount => _shards.Count;

    public IEnumerable<ShardRunner<GroupShard>> LoadedShards => _shards.Live.Where(static shard => shard.IsLoaded);

    /// <summary>Shards whose groups are unavailable because they could not be loaded or written.</summary>
    public int FailedShards => _shards.Snapshot.Count(s => s.HasFailed);

    /// <summary>The configuration key of a limit on the groups' memory that is nearly reached; null if there is none. No lock.</summary>
    public string? NearlyFullMemory => _offsets.IsNearlyFull ? OffsetMemoryKey : _members.IsNearlyFull ? MemberMemoryKey : null;

    /// <summary>Called by <see cref="LocalPartitions"/>: this node leads a partition under a new epoch, or no longer.</summary>
    public void OnLeadershipChanged(Partition partition, bool leads) =>
        _shards.OnLeadershipChanged(partition, leads, NewRunner);

    /// <summary>Committed offsets leave with their topic. Shards that are loaded just now look for them afterwards.</summary>
    public void OnTopicDeleted(TopicImage topic)
    {
        Metrics.ForgetTopic(topic.Id);
        foreach (var shard in _shards.Snapshot)
        {
            shard.OnTopicDeleted();
        }
    }

    /// <summary>Which partition of <c>__consumer_offsets</c> a group belongs to; null while there is no such topic.</summary>
    public int? PartitionOf(string groupId)
        => _metadata.Image.TopicOrNull(TopicNames.ConsumerOffsets) is { } topic ? (JavaHash(groupId) & 0x7FFFFFFF) % topic.Partitions.Length : null;

    /// <summary>Whether this node has the groups of a partition of <c>__consumer_offsets</c>, loaded or not yet.</summary>
    public bool Coordinates(int partition) => _shards.Find(partition) is not null;

    /// <summary>True once the broker has begun to stop its shards.</summary>
    public bool IsStopping => _shards.IsStopping;

    /// <summary>The room for an answer that grows with its groups.</summary>
    public AnswerRoom NewAnswerRoom(RequestContext request, long maxBytes = long.MaxValue) => new(_answers, _answerReserve, maxBytes, request.Client, _events);

    /// <summary>Lets a member join its group. Completes when the rebalance has all members, or the join is refused.</summary>
    /// <param name="join">The member's request.</param>
    /// <param name="failed">Makes the answer from an error of the coordinator.</param>
    /// <param name="context">The request's.</param>
    public ValueTask<JoinGroupResponse> JoinAsync(JoinRequest join, Func<ErrorCode, JoinGroupResponse> failed, RequestContext context)
        => AskAsync(join.GroupId, (shard, effects, now, reply) => shard.Join(join, reply, effects, now), failed, context, member: join.InstanceId ?? join.MemberId);

    /// <summary>
    /// Lets a group's shard decide a request, and answers when everything up to that decision is committed. A request whose client goes before its turn is not decided, because the client needs the
    /// answer: a member that joins, or asks for its assignment.
    /// </summary>
    /// <param name="groupId">The group whose shard decides.</param>
    /// <param name="decide">Decides, in the loop that owns the shard. Its effects pass the answer to the last parameter.</param>
    /// <param name="failed">Makes the answer from an error of the coordinator.</param>
    /// <param name="context">The request's.</param>
    /// <param name="member">The id or instance id that the client has named.</param>
    public ValueTask<T> AskAsync<T>(string groupId, Action<GroupShard, Effects, ShardContext, Action<T>> decide, Func<ErrorCode, T> failed, RequestContext context, string member = "")
        => AskAsync(
            groupId,
            new Question<T>((shard, effects, now, question) => decide(shard, effects, now, question.Reply), failed),
            new Terms(context, MayAppend: true, context.MemoryBytes, IsForAnswer: true) { Member = member });

    /// <summary>
    /// The same for a decision that returns its answer. The client may go without waiting for it, as after a commit. Then the request is decided all the same, unless the shard's log has no room.
    /// </summary>
    /// <param name="groupId">The group whose shard decides.</param>
    /// <param name="decide">Decides, in the loop that owns the shard.</param>
    /// <param name="failed">Makes the answer from an error of the coordinator.</param>
    /// <param name="context">The request's.</param>
    /// <param name="endsWithClient">False for a request that is decided in any case.</param>
    /// <param name="isForAnswer">True for a request that is not decided once its client has gone, whatever it waits for.</param>
    /// <param name="member">The id that the client has named.</param>
    public ValueTask<T> AskAsync<T>(
        string groupId, Func<GroupShard, Effects, ShardContext, T> decide, Func<ErrorCode, T> failed, RequestContext context, bool endsWithClient = true, bool isForAnswer = false, string member = "")
        => AskAsync(groupId, decide, failed, new Terms(context, MayAppend: true, context.MemoryBytes, isForAnswer) { EndsWithClient = endsWithClient, Member = member });

    /// <summary>The same for a request that appends nothing. It waits for no room. A heartbeat counts even if its client has gone, any other such request is for the answer alone.</summary>
    public ValueTask<T> ReadAsync<T>(string groupId, Func<GroupShard, ShardContext, T> read, Func<ErrorCode, T> failed, RequestContext request, bool isForAnswer = true, string member = "")
        => AskAsync(groupId, (shard, _, context) => read(shard, context), failed, new Terms(request, MayAppend: false, isForAnswer ? 0 : request.MemoryBytes, isForAnswer) { Member = member });

    /// <summary>Lets a group's shard decide for a partition's leader, and answers when the decision is committed.</summary>
    /// <param name="bytes">The memory that the decision keeps while it waits.</param>
    public async ValueTask<T> AskForNodeAsync<T>(string groupId, Func<GroupShard, Effects, ShardContext, T> decide, Func<ErrorCode, T> failed, long bytes, CancellationToken abandoned)
    {
        if (PartitionOf(groupId) is not { } index || _shards.Find(index) is not { } shard)
        {
            return failed(ErrorCode.NotCoordinator);
        }

        var question = new Question<T>((state, effects, context, asked) => asked.ReplyWhenCommitted(decide(state, effects, context), effects), failed);
        var work = new ShardWork<GroupShard>(groupId, question.Decide, question.Fail, Bytes: WorkBytes + bytes, Abandoned: abandoned, IsForAnswer: true) { Member = "" };
        await shard.PostAsync(work, abandoned).ConfigureAwait(false);
        return await question.Answer.WaitAsync(abandoned).ConfigureAwait(false);
    }

    private ValueTask<T> AskAsync<T>(string groupId, Question<T> question, Terms terms) =>
        PartitionOf(groupId) is { } index && _shards.Find(index) is { } shard ? PostAsync(shard, groupId, question, terms) : question.Refuse(ErrorCode.NotCoordinator);

    private static async ValueTask<T> PostAsync<T>(ShardRunner<GroupShard> shard, string? groupId, Question<T> question, Terms terms)
    {
        var abandoned = terms.Request.Aborted;
        // The queue keeps both names, whatever else the question lets go of.
        var bytes = terms.Bytes + WorkBytes + (sizeof(char) * ((groupId?.Length ?? 0) + terms.Member.Length));
        var work = new ShardWork<GroupShard>(groupId, question.Decide, question.Fail, terms.MayAppend, bytes, terms.EndsWithClient ? abandoned : CancellationToken.None, terms.IsForAnswer)
        {
            Network = terms.Request.Client.Network, Member = terms.Member, Transaction = terms.Transaction,
        };
        try
        {
            // A client may commit, leave its group and go without waiting for the answers.
            await shard.PostAsync(work, terms.IsForAnswer || !terms.MayAppend ? abandoned : CancellationToken.None).ConfigureAwait(false);
            return await question.Answer.WaitAsync(abandoned).ConfigureAwait(false);
        }
        finally
        {
            question.DropAnswer();
            if (terms.IsForAnswer)
            {
                question.DropDecision();
            }
        }
    }

    private ValueTask<T> AskAsync<T>(string groupId, Func<GroupShard, Effects, ShardContext, T> decide, Func<ErrorCode, T> failed, Terms terms)
        => AskAsync(groupId, new Question<T>((shard, effects, context, question) => question.ReplyWhenCommitted(decide(shard, effects, context), effects), failed), terms);

    /// <summary>
    /// Lets the shards decide a request that names many groups. A shard decides on many of its groups at once: a question for each would be seconds of work for a million names, and most of a
    /// gigabyte of garbage.
    /// </summary>
    /// <param name="asked">The parts of the request, each about one group.</param>
    /// <param name="groupOf">The id of the group that a part is about.</param>
    /// <param name="decide">Decides on one group, in the loop that owns the shard.</param>
    /// <param name="failed">Makes the answer for one group from an error of the coordinator.</param>
    /// <param name="request">The request's.</param>
    /// <returns>The answers in the order of the request.</returns>
    public ValueTask<List<TAnswer>> AskEachAsync<TAsked, TAnswer>(
        IEnumerable<TAsked> asked, Func<TAsked, string> groupOf, Func<GroupShard, Effects, TAsked, ShardContext, TAnswer> decide, Func<TAsked, ErrorCode, TAnswer> failed,
        RequestContext request)
        => AskEachAsync(asked, groupOf, decide, failed, mayAppend: true, request);

    /// <summary>The same for a request that appends nothing. It waits for no room.</summary>
    public ValueTask<List<TAnswer>> ReadEachAsync<TAsked, TAnswer>(
        IEnumerable<TAsked> asked, Func<TAsked, string> groupOf, Func<GroupShard, TAsked, ShardContext, TAnswer> read, Func<TAsked, ErrorCode, TAnswer> failed, RequestContext request)
        => AskEachAsync(asked, groupOf, (shard, _, one, context) => read(shard, one, context), failed, mayAppend: false, request);

    private async ValueTask<List<TAnswer>> AskEachAsync<TAsked, TAnswer>(
        IEnumerable<TAsked> asked, Func<TAsked, string> groupOf, Func<GroupShard, Effects, TAsked, ShardContext, TAnswer> decide, Func<TAsked, ErrorCode, TAnswer> failed, bool mayAppend,
        RequestContext request)
    {
        var answers = new List<TAnswer>();
        foreach (var together in asked.Chunk(AskedTogether))
        {
            var answered = new TAnswer[together.Length];
            await Task.WhenAll(Enumerable.Range(0, together.Length).GroupBy(i => PartitionOf(groupOf(together[i]))).Select(AskShardAsync)).ConfigureAwait(false);
            answers.AddRange(answered);

            async Task AskShardAsync(IEnumerable<int> ofShard)
            {
                var left = ofShard.ToArray();
                while (left.Length > 0)
                {
                    var asked = left;
                    var decided = await AskAsync(
                        groupOf(together[asked[0]]),
                        (shard, effects, context) =>
                        {
                            var (count, size) = (0, 0);
                            while (count < asked.Length && size < SizeTogether)
                            {
                                var i = asked[count++];
                                size += shard.SizeOf(groupOf(together[i]));
                                answered[i] = decide(shard, effects, together[i], context);
                            }

                            return count;
                        },
                        error =>
                        {
                            Array.ForEach(asked, i => answered[i] = failed(together[i], error));
                            return asked.Length;
                        },
                        new Terms(request, mayAppend, asked.Sum(i => RequestContext.ElementBytes + (sizeof(char) * groupOf(together[i]).Length)), IsForAnswer: true)).ConfigureAwait(false);
                    left = asked[decided..];
                }
            }
        }

        return answers;
    }

    /// <summary>Every group of this node.</summary>
    public async ValueTask<(ErrorCode Error, List<ListGroupsResponse.ListedGroup> Groups)> ListAsync(RequestContext request)
    {
        var groups = new List<ListGroupsResponse.ListedGroup>();
        foreach (var shard in _shards.Snapshot)
        {
            var question = new Question<(ErrorCode, List<ListGroupsResponse.ListedGroup>)>(
                static (ofShard, effects, _, asked) => asked.ReplyWhenCommitted((ErrorCode.None, ofShard.Listed()), effects),
                static error => (error, []));
            var (error, listed) = await PostAsync(shard, groupId: null, question, new Terms(request, MayAppend: false, Bytes: 0, IsForAnswer: true)).ConfigureAwait(false);
            if (error != ErrorCode.None)
            {
                return (error, groups);
            }

            groups.AddRange(listed);
        }

        return (ErrorCode.None, groups);
    }

    /// <summary>
    /// Every group of this node in numbers. Each shard's owner counts its own, one after the other, because fifty at once would take all threads. Those of a shard that is being
    /// loaded are left out.
    /// </summary>
    public async ValueTask<IReadOnlyList<GroupFigures>> FiguresAsync(CancellationToken abandoned)
    {
        var all = new List<GroupFigures>();
        foreach (var shard in _shards.Snapshot)
        {
            var figures = new TaskCompletionSource<IReadOnlyList<GroupFigures>>(TaskCreationOptions.RunContinuationsAsynchronously);
            await shard.PostAsync(
                new ShardWork<GroupShard>(null, (s, _, _) => figures.TrySetResult(s.Figures()), _ => figures.TrySetResult([]), MayAppend: false, Abandoned: abandoned, IsForAnswer: true),
                abandoned).ConfigureAwait(false);
            all.AddRange(await figures.Task.WaitAsync(abandoned).ConfigureAwait(false));
        }

        return all;
    }

    public async ValueTask DisposeAsync()
    {
        await _upkeep.DisposeAsync().ConfigureAwait(false);
        await _shards.DisposeAsync().ConfigureAwait(false);
    }

    // The hash that Kafka's own coordinator uses, so that a cluster's offsets are found where its tools look for them.
    internal static int JavaHash(string text)
    {
        var hash = 0;
        foreach (var c in text)
        {
            hash = unchecked((31 * hash) + c);
        }

        return hash;
    }

    private ShardRunner<GroupShard> NewRunner(Partition partition) =>
        new(partition, partition.View.LeaderEpoch, NewShard, _topics, _tails, _backlogs, TimeSpan.FromMilliseconds(_options.CommitTimeoutMs), _time, _events)
        {
            Loads = _loads,
            Asked = _asked,
            Closing = _shards.Closing,
        };

    private GroupShard NewShard() => new(_options.Groups.ForOneOf(_topics.PartitionsOf(TopicNames.ConsumerOffsets)), Guid.NewGuid, _members, Metrics, _offsets, _assignments)
    {
        ConsumerOptionsOf = groupId => ConsumerGroupConfigs.Of(groupId, ConsumerOptions, _metadata.Image, NodeId),
            ShareOptionsOf = groupId => ShareGroupConfigs.OptionsOf(groupId, _options.Groups.Share, _metadata.Image),
        Shares = { Remind = (groupId, partition) => LettersAwaited?.Invoke(groupId, partition), AskForBounds = (groupId, partitions) => BoundsAwaited?.Invoke(groupId, partitions) },
    };

    private void AskForUpkeep()
    {
        foreach (var shard in _shards.Snapshot)
        {
            shard.AskForUpkeep();
        }
    }

    /// <summary>How a request waits at its shard (<see cref="ShardWork{TShard}"/>).</summary>
    private readonly record struct Terms(RequestContext Request, bool MayAppend, long Bytes, bool IsForAnswer)
    {
        public bool EndsWithClient { get; init; } = true;

        public string Member { get; init; } = "";

        public TransactionGuard? Transaction { get; init; }
    }

    /// <summary>The shards of groups that load at a time. A load passes through its shard's history, and the shard may once have had all the memory of groups. Loads get half of the memory.</summary>
    internal static int LoadingShards(WorkLimits work, CoordinatorOptions groups) =>
        (int)Math.Clamp(work.MemoryBytes / 2.0 / ((double)groups.OffsetMemoryBytes + groups.MemberMemoryBytes), 2, Math.Max(2, work.Cores));
}
