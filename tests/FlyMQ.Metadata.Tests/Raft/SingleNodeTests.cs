using System.Collections.Concurrent;
using System.Net.Sockets;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Metadata.Tests.Raft;

public sealed class SingleNodeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly Some _some = new();

    private static Task<RaftMetadataQuorum> Start(TempFolder folder, int snapshotEvery = 10_000, int maxPending = 1024, ILoggerFactory? loggers = null, long maxPendingBytes = 16 << 20, TimeProvider? time = null) => RaftMetadataQuorum.StartAsync(
        new RaftOptions { NodeId = 1, Folder = folder.Path, Listen = FreePort.Next(), SnapshotEveryCommands = snapshotEvery, MaxPendingProposals = maxPending, MaxPendingBytes = maxPendingBytes },
        time ?? TimeProvider.System,
        loggers ?? NullLoggerFactory.Instance,
        (reason, error) => throw new InvalidOperationException(reason, error));

    [Fact]
    public async Task A_single_node_leads_at_once_and_answers_what_the_state_machine_said()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder);

        Assert.Equal(1, quorum.LeaderId);
        Assert.True((await quorum.ProposeAsync(_some.Broker(1))).IsOk);
        var created = await quorum.ProposeAsync(_some.Topic("orders", [1], [1]));
        var again = await quorum.ProposeAsync(_some.Topic("orders", [1]));

        Assert.Equal("orders", quorum.Image.TopicOrNull(created.Items[0].TopicId)!.Name);
        Assert.Equal(Protocol.ErrorCode.TopicAlreadyExists, again.Items[0].Error);
        Assert.Equal(1, quorum.ElectionsTotal);
    }

    [Fact]
    public async Task Nobody_can_connect_to_a_single_node()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder);

        using var stranger = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var refused = await Assert.ThrowsAsync<SocketException>(() => stranger.ConnectAsync(Assert.Single(quorum.Voters).Address!, TestContext.Current.CancellationToken).AsTask());
        Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
        Assert.True((await quorum.ProposeAsync(_some.Broker(1))).IsOk);
        Assert.Equal(1, quorum.ElectionsTotal);
    }

    // A client may give each change no time, and ask for the next at once.
    [Fact]
    public async Task Large_changes_that_wait_have_a_bound_of_memory_and_small_ones_go_on()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder, maxPending: 1, maxPendingBytes: 100_000);
        Assert.True((await quorum.ProposeAsync(_some.Broker(1))).IsOk);
        int[][] partitions = [.. Enumerable.Repeat<int[]>([1], 10_000)];
        var changes = Enumerable.Range(0, 50).Select(i => quorum.ProposeAsync(_some.Topic($"topic-{i}", partitions)).AsTask()).ToList();
        var small = quorum.ProposeAsync(_some.Topic("small", [1]));
        var results = await Task.WhenAll(changes);
        Assert.Contains(results, result => result.IsOk);
        Assert.All(results.Where(result => !result.IsOk), result => Assert.Equal((Protocol.ErrorCode.RequestTimedOut, true), (result.Error, result.Message!.Contains("Nothing was changed", StringComparison.Ordinal))));
        Assert.InRange(results.Count(result => result.IsOk), 1, 20);
        Assert.True((await small).IsOk);
        Assert.True((await quorum.ProposeAsync(_some.Topic("later", partitions))).IsOk);
    }

    // 136 small commands that changed long lists made every later start take 11 seconds.
    [Fact]
    public async Task A_few_commands_that_take_long_to_apply_are_followed_by_a_snapshot()
    {
        using var folder = new TempFolder();
        using var log = new NodeLog();
        await using (var quorum = await Start(folder, loggers: log, time: new SlowMachine()))
        {
            await quorum.ProposeAsync(_some.Broker(1));
            for (var i = 0; i < 20; i++)
            {
                Assert.True((await quorum.ProposeAsync(_some.Topic($"topic-{i}", [1]))).IsOk);
            }
        }

        // Four commands take two seconds. No snapshot begins while another is written.
        Assert.InRange(log.Lines.Count(line => line.StartsWith("Metadata snapshot written", StringComparison.Ordinal)), 1, 7);
        Assert.True(File.Exists(Path.Combine(folder.Path, SnapshotFile.Name)));
        await using var again = await Start(folder);
        Assert.Equal(20, again.Image.Topics.Count);
    }

    // The wait was an empty command. On a full disk, clients that deleted no rule used up the room for the next start's registration.
    [Fact]
    public async Task A_wait_for_pending_commands_writes_nothing_and_ends_when_the_image_shows_them()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder);
        Assert.True((await quorum.ProposeAsync(_some.Broker(1))).IsOk);
        var before = quorum.CommitIndex;

        var proposed = Enumerable.Range(0, 200).Select(i => quorum.ProposeAsync(_some.Topic($"topic-{i}", [1])).AsTask()).ToList();
        Assert.True((await quorum.WaitForPendingAsync()).IsOk);
        Assert.Equal((200, before + 200), (quorum.Image.Topics.Count, quorum.CommitIndex));
        await Task.WhenAll(proposed);
    }

    // Clients filled the log with 190 MB that waited behind slow commands, and the health check saw no progress.
    [Fact]
    public async Task Commands_are_refused_while_those_that_timed_out_are_worked_off()
    {
        using var folder = new TempFolder();
        using var machine = new HeldMachine();
        await using var quorum = await Start(folder, time: machine);
        Assert.True((await ProposeAsync(_some.Broker(1))).IsOk);
        Until(() => quorum.Progress.Applied == quorum.Progress.Expected);
        var before = quorum.Progress.Applied;
        try
        {
            machine.Hold();
            var slow = Enumerable.Range(0, 5).Select(i => ProposeAsync(_some.Topic($"slow-{i}", [1]))).ToList();
            Until(() => quorum.CommitIndex == before + 5);
            Assert.True(quorum.HasPendingCommands);
            var waiting = quorum.WaitForPendingAsync().AsTask();
            Assert.False(waiting.IsCompleted);
            machine.TimeOut();
            Assert.Equal(ErrorCode.RequestTimedOut, (await waiting.WaitAsync(Patience, TestContext.Current.CancellationToken)).Error);
            Assert.All(await Task.WhenAll(slow), result => Assert.Contains("may still take effect", result.Message, StringComparison.Ordinal));
            Assert.True(quorum.HasPendingCommands);

            // Three or four commands are applied: the one before them may still have had its last look to take.
            machine.Allow(looks: 7);
            Until(() => quorum.Progress.Applied is var applied && applied >= before + 3 && applied < before + 5);
            var refused = await ProposeAsync(_some.Topic("refused", [1]));
            Assert.Contains("Nothing was changed", refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            machine.Allow(looks: 1000);
        }

        Until(() => quorum.Progress.Applied == before + 5);
        Assert.True((await ProposeAsync(_some.Topic("later", [1]))).IsOk);
        Assert.False(quorum.HasPendingCommands);
        Assert.Equal(["later", "slow-0", "slow-1", "slow-2", "slow-3", "slow-4"], quorum.Image.Topics.Keys.Order(StringComparer.Ordinal));

        Task<CommandResult> ProposeAsync(MetadataCommand command) => quorum.ProposeAsync(command).AsTask().WaitAsync(Patience, TestContext.Current.CancellationToken);

        static void Until(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, Patience));
    }

    [Theory]
    [InlineData(10_000)]
    [InlineData(7)]
    public async Task A_restart_keeps_everything(int snapshotEvery)
    {
        using var folder = new TempFolder();
        ReadOnlyMemory<byte> before;
        await using (var quorum = await Start(folder, snapshotEvery))
        {
            await quorum.ProposeAsync(_some.Broker(1));
            for (var i = 0; i < 50; i++)
            {
                Assert.True((await quorum.ProposeAsync(_some.Topic($"topic-{i}", [1], [1]))).IsOk);
            }

            before = ImageCodec.Encode(quorum.Image);
        }

        for (var restart = 0; restart < 3; restart++)
        {
            await using var quorum = await Start(folder, snapshotEvery);
            Assert.Equal(before.ToArray(), ImageCodec.Encode(quorum.Image).ToArray());
        }
    }

    [Fact]
    public async Task Snapshots_that_a_killed_process_has_not_finished_are_removed_by_the_next_start()
    {
        using var folder = new TempFolder();
        await using (var quorum = await Start(folder, snapshotEvery: 7))
        {
            await quorum.ProposeAsync(_some.Broker(1));
            for (var i = 0; i < 50; i++)
            {
                Assert.True((await quorum.ProposeAsync(_some.Topic($"topic-{i}", [1], [1]))).IsOk);
            }
        }

        var whole = Directory.GetFiles(folder.Path).Order().ToList();
        File.WriteAllBytes(Path.Combine(folder.Path, SnapshotFile.Unfinished), [1, 2, 3]);
        File.WriteAllBytes(Path.Combine(folder.Path, LogFile.Name + ".tmp"), [1, 2, 3]);
        await using (var quorum = await Start(folder))
        {
            Assert.Equal(50, quorum.Image.Topics.Count);
            Assert.Equal(whole, Directory.GetFiles(folder.Path).Order());
        }
    }

    [Fact]
    public async Task A_log_of_many_pages_is_read_again_and_goes_on()
    {
        using var folder = new TempFolder();
        var topics = 0;
        for (var start = 0; start < 3; start++)
        {
            await using var quorum = await Start(folder);
            Assert.Equal(topics, quorum.Image.Topics.Count);
            if (start == 0)
            {
                await quorum.ProposeAsync(_some.Broker(1));
            }

            for (var i = 0; i < 100; i++, topics++)
            {
                var topic = _some.NewTopic($"topic-{topics}", [1]) with { Configs = Some.Configs(("retention.ms", new string('1', 15_000))) };
                Assert.True((await quorum.ProposeAsync(new CreateTopics(_some.Id(), [topic]))).IsOk);
            }
        }

        Assert.InRange(new FileInfo(Path.Combine(folder.Path, LogFile.Name)).Length, 4 << 20, 7 << 20);
    }

    /// <summary>Otherwise the log would meet a full disk, and end the node.</summary>
    [Fact]
    public async Task Proposals_that_waited_for_their_place_have_room_on_disk_that_was_reserved_for_them()
    {
        const int proposals = 2500;
        using var folder = new TempFolder();
        await using var quorum = await Start(folder, maxPending: 8);
        await quorum.ProposeAsync(_some.Broker(1));
        var epoch = quorum.Image.Brokers[1].Epoch;
        var results = await Task.WhenAll(Enumerable.Range(0, proposals).Select(_ => quorum.ProposeAsync(new AllocateProducerIds(_some.Id(), 1, epoch)).AsTask()));
        Assert.Equal(Enumerable.Range(0, proposals).Select(i => i * 1000L), results.Select(r => r.Value).Order());
        var file = File.ReadAllBytes(Path.Combine(folder.Path, LogFile.Name));
        Assert.InRange(file.Length - file.AsSpan().LastIndexOfAnyExcept((byte)0), LogReserve.VitalBytes, 2 * LogReserve.VitalBytes);
    }

    [Fact]
    public async Task Subscribers_of_the_image_see_every_change_in_order_and_begin_with_what_is_there()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder);
        await quorum.ProposeAsync(_some.Broker(1));
        await quorum.ProposeAsync(_some.Topic("first", [1]));

        var seen = new List<ClusterChange>();
        var names = new HashSet<string>();
        var complete = new TaskCompletionSource();
        using var subscription = quorum.Subscribe(change =>
        {
            seen.Add(change);
            names.UnionWith(change.Topics.Select(id => change.After.TopicOrNull(id)!.Name));
            if (names.Count == 101)
            {
                complete.TrySetResult();
            }
        });
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => quorum.ProposeAsync(_some.Topic($"topic-{i}", [1])).AsTask()));
        await complete.Task.WaitAsync(TimeSpan.FromSeconds(10));

        Assert.Same(ClusterImage.Empty, seen[0].Before);
        Assert.All(seen.Zip(seen.Skip(1)), pair => Assert.Same(pair.First.After, pair.Second.Before));
    }

    [Fact]
    public async Task A_command_proposed_twice_is_applied_once()
    {
        using var folder = new TempFolder();
        await using var quorum = await Start(folder);
        await quorum.ProposeAsync(_some.Broker(1));
        var command = new AllocateProducerIds(_some.Id(), 1, quorum.Image.Brokers[1].Epoch);

        var first = await quorum.ProposeAsync(command);
        var second = await quorum.ProposeAsync(command);

        Assert.Equal((0, 0, 1000), (first.Value, second.Value, quorum.Image.NextProducerId));
    }

    /// <summary>Holds the applier, which looks at the clock before and after each command. Timers fire only when the test says so.</summary>
    private sealed class HeldMachine : TimeProvider, IDisposable
    {
        private readonly SemaphoreSlim _looks = new(0);
        private readonly ConcurrentQueue<Action> _timers = new();
        private volatile bool _isHeld;

        public void Hold()
        {
            _timers.Clear();
            _isHeld = true;
        }

        public void Allow(int looks) => _looks.Release(looks);

        public void TimeOut() => _timers.ToList().ForEach(fire => fire());

        public override long GetTimestamp()
        {
            if (_isHeld)
            {
                _looks.Wait();
            }

            return base.GetTimestamp();
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _timers.Enqueue(() => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }

        public void Dispose() => _looks.Dispose();
    }

    /// <summary>Whatever is timed with this clock takes half a second longer.</summary>
    private sealed class SlowMachine : TimeProvider
    {
        private long _skipped;

        public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Add(ref _skipped, TimestampFrequency / 2);
    }
}
