using System.Buffers;
using System.Collections.Immutable;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Lag;

/// <summary>Lag in time over a real log whose records are as old as the test says: record n of a topic is n seconds younger than its first.</summary>
public sealed class GroupLagsTests : IAsyncLifetime
{
    private const long StartMs = 1_800_000_000_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-lag-").FullName;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(StartMs));
    private readonly InMemoryMetadataQuorum _metadata = new();
    private readonly PartitionSet _partitions = new();
    private readonly List<Offset> _filesRead = [];
    private readonly FetchStarts _starts = new();
    private LogStore _logs = null!;
    private Arrivals _arrivals = null!;
    private GroupLags _lags = null!;
    private Action _beforeFiles = static () => { };

    public async ValueTask InitializeAsync()
    {
        _logs = LogStore.Open(
            OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, _time, NullLogger.Instance);
        _arrivals = LoadArrivals();
        _lags = new GroupLags(_partitions, _starts, _arrivals, _time, new LagEvents(NullLogger.Instance), (log, offset) =>
        {
            _beforeFiles();
            _filesRead.Add(offset);
            return log.Locate(offset, mayReadFiles: true);
        });
        await _metadata.ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal)));
        await _metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 0, Guid.NewGuid(), [], null, StartFenced: false));
    }

    public async ValueTask DisposeAsync()
    {
        await _lags.DisposeAsync();
        await _logs.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_group_is_behind_by_the_age_of_the_first_record_it_has_not_committed()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([(10, 60.0), (6, 56.0), (1, 51.0), (0, 0.0)], await LagsAsync(orders, 0, 4, 9, 10));
        // None of the records were in files yet.
        Assert.Empty(_filesRead);
    }

    /// <summary>A client could leave a large empty table behind with each scrape, until the heap was full.</summary>
    [Fact]
    public async Task A_group_keeps_no_room_for_positions_that_are_forgotten()
    {
        var orders = await CreateAsync("orders", partitions: 50);
        Array.ForEach(orders, partition => Append(partition, 1));
        var inOne = Group("g", await CreateAsync("payments"), 0);
        Append(_partitions.Find("payments", 0)!, 1);
        var inAll = inOne with { Committed = [.. inOne.Committed, .. orders.SelectMany(partition => Group("g", partition, 0).Committed)] };
        await _lags.TakeAsync([inAll], _metadata.Image, TestContext.Current.CancellationToken);
        Assert.Equal(51, _lags.Known);

        await _lags.TakeAsync([inOne], _metadata.Image, TestContext.Current.CancellationToken);

        Assert.InRange(_lags.Capacity, 1, 8);
    }

    [Fact]
    public async Task A_look_that_fails_keeps_nobody_else_from_being_looked_at_and_is_tried_again()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        Settle();
        _time.Advance(TimeSpan.FromSeconds(60));
        var failures = 1;
        _beforeFiles = () =>
        {
            if (failures-- > 0)
            {
                throw new InvalidOperationException("a defect");
            }
        };
        // One of two groups is unlucky, whichever is looked at first.
        var unlucky = await _lags.TakeAsync([Group("g0", orders, 2), Group("g1", orders, 4)], _metadata.Image, default);
        Assert.Equal(1, unlucky.Pending);
        Assert.Single(unlucky.Groups.SelectMany(g => g.Partitions), p => p.Seconds is null);
        Assert.Equal([(8, 58.0), (6, 56.0)], await LagsAsync(orders, 2, 4));
    }

    [Fact]
    public async Task Batch_in_a_file_is_read_once_for_as_long_as_the_group_stays_in_it()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10, recordsPerBatch: 4);
        Settle();
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([(38, 60.0)], await LagsAsync(orders, 2));
        _time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal([(38, 65.0)], await LagsAsync(orders, 2));
        Assert.Equal([(37, 65.0)], await LagsAsync(orders, 3));
        Assert.Single(_filesRead);
        // The next batch.
        Assert.Equal([(36, 64.0)], await LagsAsync(orders, 4));
        Assert.Equal([new Offset(2), new Offset(4)], _filesRead);
        // Caught up, and behind again: what was known is not kept.
        Assert.Equal([(0, 0.0)], await LagsAsync(orders, 40));
        Assert.Equal(0, _lags.Known);
    }

    [Fact]
    public async Task A_disk_that_does_not_answer_holds_up_nobody_and_the_answer_of_before_holds()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        Settle();
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([(9, 59.0)], await LagsAsync(orders, 1));

        using var disk = new SemaphoreSlim(0);
        _beforeFiles = disk.Wait;
        var asking = _lags.TakeAsync([Group("g0", orders, 5), Group("new", orders, 5)], _metadata.Image, default).AsTask();
        await Until.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(1));
                return Task.FromResult(asking.IsCompleted);
            },
            "the answer");
        var told = await asking;
        Assert.Equal(2, told.Pending);
        // The time is that of an earlier record, so the lag is too high rather than too low.
        Assert.Equal(5, told.Groups[0].Partitions[0].Records);
        Assert.InRange(told.Groups[0].Partitions[0].Seconds!.Value, 59.01, 61);
        // Not known yet, which is not zero.
        Assert.Equal(5, told.Groups[1].Partitions[0].Records);
        Assert.Null(told.Groups[1].Partitions[0].Seconds);
        // A group that went back would be told too little.
        var back = _lags.TakeAsync([Group("g0", orders, 0)], _metadata.Image, default).AsTask();
        await Until.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(1));
                return Task.FromResult(back.IsCompleted);
            },
            "the answer");
        Assert.Null((await back).Groups[0].Partitions[0].Seconds);

        disk.Release(100);
        await Until.TrueAsync(async () => (await _lags.TakeAsync([Group("g0", orders, 5), Group("new", orders, 5)], _metadata.Image, default)).Pending == 0, "the files");
        Assert.Equal(2, _lags.Known);
    }

    [Fact]
    public async Task Lag_of_a_group_that_committed_below_the_start_counts_the_records_that_are_left()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        Settle();
        await DeleteRecordsAsync(orders, 4);
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([(6, 56.0), (6, 56.0)], await LagsAsync(orders, 0, 4));
    }

    [Fact]
    public async Task Records_of_the_future_are_no_lag_and_records_without_a_time_have_none()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        Assert.Equal([(5, 0.0)], await LagsAsync(orders, 5));
        var timeless = await CreateAsync("timeless");
        using var builder = new RecordBatchBuilder();
        AppendBatch(timeless, builder.Append(-1, null, new byte[10]).Build());
        Assert.Equal([(1, null)], await LagsAsync(timeless, 0));
    }

    [Fact]
    public async Task A_topic_that_is_created_again_knows_nothing_of_the_one_before()
    {
        var before = await CreateAsync("orders");
        Append(before, 10);
        Settle();
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([(10, 60.0)], await LagsAsync(before, 0));
        await DeleteAsync(before);
        Assert.Empty(await LagsAsync(before, 0));
        Assert.Equal(0, _lags.Known);

        var after = await CreateAsync("orders");
        Append(after, 3);
        Settle();
        // The offset of the topic before is none of the one after.
        Assert.Empty(await LagsAsync(before, 0));
        Assert.Equal([(3, 60.0)], await LagsAsync(after, 0));
        Assert.Equal(1, _lags.Known);
        await _lags.TakeAsync([], _metadata.Image, default);
        Assert.Equal(0, _lags.Known);
    }

    [Fact]
    public async Task Headroom_is_what_is_left_of_the_segments_time_and_nothing_for_who_has_caught_up()
    {
        var orders = await CreateAsync("orders");
        orders.Log.Config = LogConfig.Default with { RetentionMs = 100_000 };
        Append(orders, 10);
        Settle();
        _time.Advance(TimeSpan.FromSeconds(60));
        var lags = await _lags.TakeAsync([Group("g", orders, 3), Group("h", orders, 10)], _metadata.Image, default);
        Assert.Equal(49, lags.Groups[0].Partitions[0].HeadroomSeconds);
        Assert.Null(lags.Groups[1].Partitions[0].HeadroomSeconds);
    }

    [Fact]
    public async Task Partitions_that_were_never_committed_count_while_their_topic_is_there()
    {
        var orders = await CreateAsync("orders");
        var group = Group("g", orders, 0) with { Uncommitted = [("orders", 0), ("orders", 1), ("gone", 0)] };
        Assert.Equal(1, (await _lags.TakeAsync([group], _metadata.Image, default)).Groups[0].Uncommitted);
    }

    [Fact]
    public async Task Partition_without_an_offset_counts_from_the_logs_start_if_the_group_reads_the_topic()
    {
        var orders = await CreateAsync("orders", partitions: 3);
        var payments = await CreateAsync("payments", partitions: 2);
        Append(orders[0], 10);
        Append(orders[1], 20);
        Append(payments[0], 5);
        Append(payments[1], 5);
        _time.Advance(TimeSpan.FromSeconds(60));
        // It has committed in one partition of orders, and a member was given one of payments. The third of orders has nothing to read.
        var told = await _lags.TakeAsync([Group("g", orders[0], 9) with { Uncommitted = [("payments", 1), ("gone", 0)] }], _metadata.Image, default);
        Assert.Equal([(orders[0], 1, 51.0), (orders[1], 20, 60.0), (payments[1], 5, 60.0)], told.Groups[0].Partitions.Select(p => (p.Partition, p.Records, p.Seconds)));
        Assert.Equal((1, 0), (told.Groups[0].Uncommitted, told.Pending));
    }

    [Fact]
    public async Task Partition_without_an_offset_counts_from_where_the_groups_members_began_to_fetch()
    {
        var orders = await CreateAsync("orders", partitions: 2);
        Append(orders[1], 20);
        _starts.Note("latest", orders[1].Id, new Offset(20));
        _time.Advance(TimeSpan.FromSeconds(60));
        async Task<(long, double?)[]> TellAsync() =>
            [.. (await _lags.TakeAsync([Group("latest", orders[0], 0)], _metadata.Image, default)).Groups[0].Partitions.Select(p => (p.Records, p.Seconds))];

        Assert.Equal([(0, 0.0)], await TellAsync());
        Append(orders[1], 3);
        Assert.Equal([(0, 0.0), (3, 60.0)], await TellAsync());
    }

    [Fact]
    public async Task Only_so_many_partitions_without_an_offset_are_looked_at_and_the_others_are_pending()
    {
        var orders = await CreateAsync("orders", partitions: 10);
        Append(orders[9], 1);
        var places = new GroupPlaces(_partitions, _starts, _metadata.Image, max: 5);
        Assert.Equal(1 + 5, places.Of(Group("g", orders[0], 0)).Count);
        Assert.Equal(4, places.LeftOut);
        Assert.Single(places.Of(Group("h", orders[0], 0)));
        Assert.Equal(4 + 9, places.LeftOut);
    }

    [Fact]
    public async Task Offset_beyond_the_end_is_told_and_is_no_lag()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        var told = await _lags.TakeAsync([Group("g", orders, 25), Group("h", orders, 10)], _metadata.Image, default);
        Assert.Equal([(0, 15), (0, null)], told.Groups.Select(g => (g.Partitions[0].Records, g.Partitions[0].BeyondEnd)));
    }

    [Fact]
    public async Task Records_that_are_deleted_before_a_group_has_read_them_are_counted_once()
    {
        var orders = await CreateAsync("orders", partitions: 2);
        Append(orders[0], 10);
        Append(orders[1], 10);
        Settle();
        var metrics = new GroupMetrics(_partitions.Traffic);
        foreach (var group in (string[])["behind", "ahead"])
        {
            metrics.CountersOf(group);
        }

        IReadOnlyList<GroupFigures> groups = [Group("behind", orders[0], 2), Group("ahead", orders[0], 9)];
        metrics.Owners.Starts.Note("ahead", orders[1].Id, new Offset(10));
        await using var lost = new LostRecords(_partitions, metrics, _ => new(groups), () => _metadata.Image, Jobs, new LagEvents(NullLogger.Instance));
        async Task CheckAsync(params (Partition, long)[] expected) => await Until.TrueAsync(
            () =>
            {
                // The task rests between two looks.
                _time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(metrics.Losses.Of("behind").ToHashSet().SetEquals(expected.Select(e => (e.Item1.Id, e.Item2))));
            },
            "the losses");

        await DeleteRecordsAsync(orders[0], 5);
        await CheckAsync((orders[0], 3));
        // It has no offset of the other partition, and would have begun at its first record.
        await DeleteRecordsAsync(orders[1], 4);
        await CheckAsync((orders[0], 3), (orders[1], 4));
        await DeleteRecordsAsync(orders[0], 6);
        await CheckAsync((orders[0], 4), (orders[1], 4));
        groups = [Group("behind", orders[0], 8)];
        await DeleteRecordsAsync(orders[0], 9);
        await CheckAsync((orders[0], 5), (orders[1], 4));
        Assert.Empty(metrics.Losses.Of("ahead"));
    }

    [Fact]
    public async Task Groups_that_are_counted_together_have_one_lag_and_one_position_in_each_partition()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        _time.Advance(TimeSpan.FromSeconds(60));
        var others = new GroupCounters();
        await using var lags = new GroupLags(_partitions, _starts, _arrivals, _time, new LagEvents(NullLogger.Instance), others: others);
        var shared = Enumerable.Range(0, 100).Select(i => Group($"shared{i}", orders, 3 + (i % 5)) with { Counters = others, Uncommitted = [("orders", 0)] });
        var told = await lags.TakeAsync([.. shared, Group("own", orders, 9)], _metadata.Image, default);
        Assert.Equal([("own", 0), ("<other>", 100)], told.Groups.Select(g => (g.Group, g.Uncommitted)));
        var together = Assert.Single(told.Groups[1].Partitions);
        // Twenty groups each at the offsets 3 to 7. The oldest record is that of offset 3.
        Assert.Equal((20 * (7 + 6 + 5 + 4 + 3), 57.0), (together.Records, together.Seconds));
        Assert.Equal(2, lags.Known);
        Assert.Equal(["own"], (await lags.TakeAsync([Group("own", orders, 9)], _metadata.Image, default)).Groups.Select(g => g.Group));
    }

    [Fact]
    public async Task Only_so_many_positions_are_remembered_and_the_others_have_a_lag_in_records()
    {
        var orders = await CreateAsync("orders");
        Append(orders, 10);
        _time.Advance(TimeSpan.FromSeconds(60));
        await using var lags = new GroupLags(_partitions, _starts, _arrivals, _time, new LagEvents(NullLogger.Instance), max: 2);
        async Task<LagSnapshot> TellAsync(params long[] committed) =>
            await lags.TakeAsync([.. committed.Select((offset, i) => Group($"g{i}", orders, offset))], _metadata.Image, default);

        var told = await TellAsync(3, 3, 3, 3);
        Assert.Equal([(7, 57.0), (7, 57.0), (7, null), (7, null)], told.Groups.Select(g => (g.Partitions[0].Records, g.Partitions[0].Seconds)));
        Assert.Equal((2, 2), (lags.Known, told.Pending));
        // Groups that catch up make room for the others.
        await TellAsync(10, 10, 3, 3);
        Assert.Equal([0, 0, 57.0, 57.0], (await TellAsync(10, 10, 3, 3)).Groups.Select(g => g.Partitions[0].Seconds));
    }

    [Fact]
    public async Task The_lag_since_arrival_ignores_the_records_own_timestamps()
    {
        var orders = await CreateAsync("orders");
        _time.Advance(TimeSpan.FromHours(1));
        Arrive(orders, 3, secondsBefore: 0);
        Arrive(orders, 2, secondsBefore: 40);
        _time.Advance(TimeSpan.FromSeconds(5));
        // The last record has not been looked at yet.
        Append(orders, 1);
        var lags = await Task.WhenAll(new long[] { 0, 2, 3, 5, 6 }.Select(offset => LagAsync(orders, offset)));
        Assert.Equal([45, 45, 5, 0, 0], lags.Select(lag => lag.ArrivalSeconds));
        Assert.Equal([0, 2, 3, 5, 6], lags.Select(lag => lag.Committed));
        Assert.Equal(3645, lags[0].Seconds);
    }

    [Fact]
    public async Task Times_of_arrival_outlive_a_restart_and_a_crash_costs_a_minute_of_exactness()
    {
        var (orders, gone) = (await CreateAsync("orders"), await CreateAsync("gone"));
        Append(gone, 1);
        Arrive(orders, 3, secondsBefore: 0);
        await DeleteAsync(gone);
        _time.Advance(TimeSpan.FromSeconds(100));
        var saved = _arrivals.Encode();
        Assert.Equal([orders.Id], ArrivalsFile.Decode(saved).Histories.Keys);
        _arrivals.Save(saved);
        Arrive(orders, 2, secondsBefore: 10);
        _time.Advance(TimeSpan.FromSeconds(990));
        var restarted = LoadArrivals();
        Assert.Equal([1100, 1100, 1000, 940], new long[] { 0, 2, 3, 4 }.Select(offset => restarted.AgeOf(orders.Id, new Offset(offset))));
    }

    [Fact]
    public async Task A_running_broker_saves_the_times_of_arrival_again_and_again()
    {
        var orders = await CreateAsync("orders");
        var path = Path.Combine(_folder, ArrivalsFile.Name);
        await using var running = new Arrivals(_partitions, () => _metadata.Image, OsFiles.Instance, _folder, Jobs, new LagEvents(NullLogger.Instance));
        running.Start();
        foreach (var end in new[] { 3, 6, 9 })
        {
            Append(orders, 3);
            await FlyMQ.TestKit.Wire.Until.TrueAsync(
                async () =>
                {
                    _time.Advance(Arrivals.SaveInterval);
                    return File.Exists(path) && ArrivalsFile.Decode(await File.ReadAllBytesAsync(path)).Histories.GetValueOrDefault(orders.Id)?.End == end;
                },
                $"the file tells of {end} records");
        }

        // As after a kill: the running one has not saved at its end.
        var last = new Offset(8);
        Assert.Equal(running.AgeOf(orders.Id, last), LoadArrivals().AgeOf(orders.Id, last));
    }

    [Fact]
    public async Task Records_count_as_arrived_at_the_start_whichever_byte_of_the_file_is_damaged()
    {
        var orders = await CreateAsync("orders");
        Arrive(orders, 3, secondsBefore: 0);
        var saved = _arrivals.Encode();
        _time.Advance(TimeSpan.FromSeconds(100));
        for (var i = 0; i < saved.Length; i++)
        {
            foreach (var damaged in new byte[][] { saved[..i], [.. saved[..i], (byte)~saved[i], .. saved[(i + 1)..]] })
            {
                await File.WriteAllBytesAsync(Path.Combine(_folder, ArrivalsFile.Name), damaged, TestContext.Current.CancellationToken);
                var restarted = LoadArrivals();
                _time.Advance(TimeSpan.FromSeconds(1));
                Assert.Equal(1, restarted.AgeOf(orders.Id, new Offset(0)));
            }
        }
    }

    [Fact]
    public async Task The_time_to_catch_up_follows_from_reading_less_arriving_and_is_endless_while_the_lag_grows()
    {
        var orders = await CreateAsync("orders");
        Arrive(orders, 100, secondsBefore: 0);
        // A lag of a few seconds is the wait for the next commit.
        Assert.Equal((null, 0), Pace(await LagAsync(orders, 0)));
        Arrive(orders, 10, secondsBefore: 20);
        Assert.Equal((-1, 80), Pace(await LagAsync(orders, 30)));
        Arrive(orders, 60, secondsBefore: 20);
        Assert.Equal((1, double.PositiveInfinity), Pace(await LagAsync(orders, 30)));
        // What was long ago does not count any more.
        foreach (var offset in new[] { 30, 30, 105 })
        {
            _time.Advance(TimeSpan.FromSeconds(150));
            await LagAsync(orders, offset);
        }

        Assert.Equal((-0.5, 130), Pace(await LagAsync(orders, 105)));
        // The group was set back, and its pace is not known yet.
        Assert.Equal((null, null), Pace(await LagAsync(orders, 0)));
        Assert.Equal((0, 0), Pace(await LagAsync(orders, 170)));
    }

    [Theory]
    [InlineData(5, 15)]
    [InlineData(60, 90)]
    public async Task The_lag_stops_falling_once_a_commit_is_overdue(int commitSeconds, int overdueSeconds)
    {
        var orders = await CreateAsync("orders");
        Arrive(orders, 1000, secondsBefore: 0);
        await LagAsync(orders, 0);
        foreach (var offset in new[] { 200, 400 })
        {
            _time.Advance(TimeSpan.FromSeconds(commitSeconds));
            await LagAsync(orders, offset);
        }

        _time.Advance(TimeSpan.FromSeconds(overdueSeconds - 1));
        Assert.True((await LagAsync(orders, 400)).Trend < 0);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((0, double.PositiveInfinity), Pace(await LagAsync(orders, 400)));
        Assert.True((await LagAsync(orders, 401)).Trend < 0);
    }

    [Fact]
    public async Task A_group_that_commits_everything_once_a_minute_keeps_up_until_its_commits_stay_away()
    {
        var orders = await CreateAsync("orders");
        Arrive(orders, 10, secondsBefore: 0);
        await LagAsync(orders, 0);
        Arrive(orders, 10, secondsBefore: 15);
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal(0, (await LagAsync(orders, 10)).CatchUpSeconds);
        Arrive(orders, 10, secondsBefore: 31);
        Assert.Equal(double.PositiveInfinity, (await LagAsync(orders, 10)).CatchUpSeconds);
    }

    [Fact]
    public async Task Records_that_are_deleted_unread_are_no_progress()
    {
        var orders = await CreateAsync("orders");
        Arrive(orders, 100, secondsBefore: 0);
        await LagAsync(orders, 0);
        await DeleteRecordsAsync(orders, 80);
        _time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal((0, double.PositiveInfinity), Pace(await LagAsync(orders, 0)));
        _time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal((-0.25, 40), Pace(await LagAsync(orders, 90)));
    }

    private static (double? Trend, double? CatchUpSeconds) Pace(PartitionLag lag) => (lag.Trend, lag.CatchUpSeconds);

    private JobBoard Jobs => new(_time, (job, error) => Assert.Fail($"{job}: {error}"), Assert.Fail);

    private Arrivals LoadArrivals()
    {
        var arrivals = new Arrivals(_partitions, () => _metadata.Image, OsFiles.Instance, _folder, Jobs, new LagEvents(NullLogger.Instance));
        arrivals.Load();
        return arrivals;
    }

    private void Arrive(Partition partition, int records, int secondsBefore)
    {
        _time.Advance(TimeSpan.FromSeconds(secondsBefore));
        Append(partition, records);
        _arrivals.Look();
    }

    private async Task<PartitionLag> LagAsync(Partition partition, long committed) =>
        (await _lags.TakeAsync([Group("g", partition, committed)], _metadata.Image, default)).Groups[0].Partitions[0];

    /// <summary>A group for each offset: how many records and seconds it is behind.</summary>
    private async Task<List<(long, double?)>> LagsAsync(Partition partition, params long[] committed)
    {
        var told = await _lags.TakeAsync([.. committed.Select((offset, i) => Group($"g{i}", partition, offset))], _metadata.Image, default);
        Assert.Equal(0, told.Pending);
        return [.. told.Groups.SelectMany(g => g.Partitions).Select(p => (p.Records, p.Seconds))];
    }

    private static GroupFigures Group(string id, Partition partition, long committed) => new()
    {
        GroupId = id,
        State = GroupState.Empty,
        Members = 0,
        Counters = new GroupCounters(),
        LastRebalanceMs = null,
        LastCommitMs = null,
        Committed = [new CommittedFigure(partition.Topic, partition.Id.TopicId, partition.Id.Partition, committed)],
        Uncommitted = [],
    };

    private async Task<Partition> CreateAsync(string topic) => (await CreateAsync(topic, partitions: 1))[0];

    private async Task<Partition[]> CreateAsync(string topic, int partitions)
    {
        var id = Guid.NewGuid();
        var created = await _metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [new NewTopic(
            id, topic, IsInternal: false, [.. Enumerable.Repeat(ImmutableArray.Create(0), partitions)], ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))]));
        Assert.True(created.IsOk && created.Items[0].Error == Protocol.ErrorCode.None, created.ToString());
        var opened = new Partition[partitions];
        for (var i = 0; i < partitions; i++)
        {
            var log = await _logs.CreateAsync(new TopicIdPartition(id, i), topic, LogConfig.Default);
            opened[i] = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance)
            {
                Deleted = _partitions.Deleted,
                Traffic = _partitions.Traffic.Of(id, partitions),
            };
            opened[i].Lead(new LeaderEpoch(1));
            _partitions.Add(opened[i]);
        }

        return opened;
    }

    private async Task DeleteAsync(Partition partition)
    {
        await _metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [partition.Id.TopicId]));
        _partitions.Remove(partition);
        await _logs.DeleteAsync(partition.Id);
    }

    private async Task DeleteRecordsAsync(Partition partition, long before)
    {
        var deleting = partition.DeleteRecordsAsync(new Offset(before));
        while (!deleting.IsCompleted)
        {
            _logs.FlushOnce();
        }

        Assert.Equal(Protocol.ErrorCode.None, (await deleting).Error);
    }

    private void Append(Partition partition, int batches, int recordsPerBatch = 1)
    {
        for (var i = 0; i < batches; i++)
        {
            using var builder = new RecordBatchBuilder();
            for (var r = 0; r < recordsPerBatch; r++)
            {
                builder.Append(StartMs + (i * 1000), null, new byte[10]);
            }

            AppendBatch(partition, builder.Build());
        }
    }

    private void AppendBatch(Partition partition, byte[] batch)
    {
        Assert.Equal(Protocol.ErrorCode.None, partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1)).Error);
        _logs.FlushOnce();
    }

    private void Settle() => _logs.SettleOnce();
}
