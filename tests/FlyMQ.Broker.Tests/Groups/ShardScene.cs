using FlyMQ.Broker.Coordinators;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>One partition of <c>__consumer_offsets</c> over a log in memory, and the owners that its groups have had, each on a thread of its own.</summary>
internal sealed class ShardScene : ITopicLookup, ITailMemory, IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly TimeProvider _time;
    private readonly Partition _partition;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _flushing;
    private int _epoch;
    private Task _ended = Task.CompletedTask;
    private volatile ShardRunner<GroupShard>? _owner;

    public ShardScene(TimeProvider? time = null, PartitionRules? rules = null)
    {
        _time = time ?? TimeProvider.System;
        _partition = new Partition(Log, rules ?? new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        _flushing = Task.Run(FlushAsync);
    }

    public MemoryLog Log { get; } = new() { Topic = "__consumer_offsets", Id = new TopicIdPartition(new Guid("11111111-2222-3333-4444-555555555555"), 0) };

    public Partition Partition => _partition;

    public ShardRunner<GroupShard> Owner => _owner!;

    /// <summary>How often the shard has asked whether a topic exists. Upkeep asks once for each offset.</summary>
    public int Lookups { get; private set; }

    /// <summary>False for a disk that stands still.</summary>
    public bool Flushes { get; init; } = true;

    /// <summary>Whether flushed records are moved into segments.</summary>
    public bool Settles { get; set; } = true;

    /// <summary>Whether the logs of all topics have taken their memory.</summary>
    public bool TailsAreFull { get; set; }

    /// <summary>Whether the disk has no room for segments.</summary>
    public bool LacksRoom { get; set; }

    public bool IsFull { get; set; }

    public bool IsReserveLow { get; set; }

    public bool IsReserveAtRisk { get => field || IsReserveLow; set; }

    /// <summary>Whether all topics have been deleted.</summary>
    public bool TopicsAreGone { get; set; }

    public Guid? IdOf(string topic)
    {
        Lookups++;
        return TopicsAreGone ? null : Guid.AllBitsSet;
    }

    /// <summary>Called whenever a group reads an assignment.</summary>
    public Action? Decoding { get; set; }

    public int PartitionsOf(string topic)
    {
        Decoding?.Invoke();
        return int.MaxValue;
    }

    /// <summary>Whether flushed records are moved into segments when the owner asks for it, although <see cref="Settles"/> is false.</summary>
    public bool SettlesWhenAsked { get; init; }

    public void SettleSoon()
    {
        if (SettlesWhenAsked)
        {
            Log.SettledOffset = Log.FlushedOffset;
        }
    }

    /// <summary>The node leads under the next epoch, as the image would say.</summary>
    public void Lead(ShardLoads? loads = null, Func<GroupShard>? newShard = null)
    {
        _partition.Lead(new LeaderEpoch(++_epoch));
        End();
        var next = OwnerOf(_partition, _epoch, _time, newShard, loads);
        next.Start(_ended);
        _owner = next;
    }

    /// <summary>An owner that the test starts and ends itself.</summary>
    /// <param name="partition">Any partition.</param>
    /// <param name="epoch">The leader epoch that the owner lives for.</param>
    /// <param name="time">Its clock.</param>
    /// <param name="newShard">Makes its shards; null for ordinary ones.</param>
    /// <param name="loads">See <see cref="ShardRunner{TShard}.Loads"/>.</param>
    public ShardRunner<GroupShard> OwnerOf(Partition partition, int epoch, TimeProvider time, Func<GroupShard>? newShard = null, ShardLoads? loads = null) => new(
        partition, new LeaderEpoch(epoch), newShard ?? (() => new GroupShard(new GroupOptions { InitialRebalanceDelayMs = 0 }, Guid.NewGuid)), this, this, new ShardBacklogMemory(),
        TimeSpan.FromSeconds(5), time, new CoordinatorEvents(NullLogger.Instance)) { Loads = loads ?? new ShardLoads(2) };

    public void Resign()
    {
        _partition.Resign(new LeaderEpoch(++_epoch));
        End();
    }

    public async Task<ShardScene> LoadedAsync()
    {
        while (await AskAsync(null, (_, _, _) => ErrorCode.None) == ErrorCode.CoordinatorLoadInProgress)
        {
            await Task.Delay(1);
        }

        return this;
    }

    public Task<ErrorCode> CommitAsync(string group, long offset, string metadata = "", int partitions = 1) => AskAsync(
        group,
        (shard, effects, now) => shard.CommitOffsets(
            group, -1, "", null, [.. Enumerable.Range(0, partitions).Select(p => new OffsetToCommit("orders", p, offset, -1, metadata, Guid.Empty))], new ErrorCode[partitions],
            effects, now));

    /// <summary>The first partition's offset; −1 without any.</summary>
    public async Task<long> CommittedAsync(string group)
    {
        var offset = -1L;
        var error = await AskAsync(group, (shard, _, now) =>
        {
            offset = shard.CommittedBy(group)?.Of("orders", now)?.Invoke(0)?.Offset ?? -1;
            return ErrorCode.None;
        });
        Assert.Equal(ErrorCode.None, error);
        return offset;
    }

    public Task<JoinGroupResponse> JoinAsync(string group, string client, string memberId) => AskAsync<JoinGroupResponse>(
        group,
        (shard, effects, now, reply) => shard.Join(
            new JoinRequest(group, memberId, null, client, "host", 10_000, 60_000, "consumer", [("range", [])], RequiresKnownMemberId: false, KnowsSkipAssignment: true),
            reply, effects, now),
        static error => new JoinGroupResponse { ErrorCode = error });

    public async Task<ErrorCode> SyncAsync(JoinGroupResponse member, byte[] assignment) => (await AskAsync<SyncGroupResponse>(
        "g",
        (shard, effects, now, reply) => shard.Sync(
            "g", member.GenerationId, member.MemberId, null, null, null, new Dictionary<string, byte[]> { [member.MemberId] = assignment }, reply, effects, now),
        static error => new SyncGroupResponse { ErrorCode = error })).ErrorCode;

    public Task<ErrorCode> HeartbeatAsync(JoinGroupResponse member)
        => AskAsync("g", (shard, _, now) => shard.Heartbeat("g", member.GenerationId, member.MemberId, null, now), mayAppend: false);

    public async Task<GroupState> StateAsync(string group)
    {
        var state = GroupState.Dead;
        await AskAsync(
            group,
            (shard, _, _) =>
            {
                state = shard.List().Single(g => g.GroupId == group).State;
                return ErrorCode.None;
            },
            mayAppend: false);
        return state;
    }

    public Task<ErrorCode> AskAsync(string? group, Func<GroupShard, Effects, ShardContext, ErrorCode> decide, bool mayAppend = true, CancellationToken abandoned = default) => AskAsync<ErrorCode>(
        group,
        (shard, effects, now, reply) =>
        {
            var error = decide(shard, effects, now);
            effects.Answer(() => reply(error), reply);
        },
        error => error,
        mayAppend,
        abandoned);

    /// <summary>Fails when there is no answer.</summary>
    public async Task<T> AskAsync<T>(string? group, Action<GroupShard, Effects, ShardContext, Action<T>> decide, Func<ErrorCode, T> failed, bool mayAppend = true, CancellationToken abandoned = default)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_owner is not { } owner)
        {
            return failed(ErrorCode.NotCoordinator);
        }

        await owner.PostAsync(
            new ShardWork<GroupShard>(
                group, (shard, effects, now) => decide(shard, effects, now, a => answer.TrySetResult(a)), e => answer.TrySetResult(failed(e)), mayAppend, Abandoned: abandoned),
            CancellationToken.None).AsTask().WaitAsync(Patience);
        return await answer.Task.WaitAsync(Patience);
    }

    public async ValueTask DisposeAsync()
    {
        End();
        await _ended.WaitAsync(Patience);
        _partition.Close();
        await _closing.CancelAsync();
        await _flushing;
        _closing.Dispose();
    }

    // Flushes later and on another thread, like the journal, and settles then.
    private async Task FlushAsync()
    {
        while (!_closing.IsCancellationRequested)
        {
            if (Flushes)
            {
                Log.Flush();
            }

            if (Settles)
            {
                Log.SettledOffset = Log.FlushedOffset;
            }

            await Task.Delay(1);
        }
    }

    private void End()
    {
        if (_owner is { } owner)
        {
            _owner = null;
            _ended = owner.DisposeAsync().AsTask();
        }
    }
}
