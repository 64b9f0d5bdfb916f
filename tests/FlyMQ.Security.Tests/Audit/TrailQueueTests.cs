using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>The trail while events come faster than its disk takes them.</summary>
public sealed class TrailQueueTests : IAsyncDisposable
{
    private readonly TrailFolder _folder = new();
    private readonly HeldDisk _disk = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 3, 1, 12, 0, 0, TimeSpan.Zero));
    private AuditTrail? _trail;

    private AuditTrail Trail => _trail ??= AuditTrail.Start(_disk, _folder.Options, nodeId: 1, _time, NullLogger.Instance, ChainHead.Start, _ => { });

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_change_with_very_many_events_loses_none_and_pushes_no_others_out()
    {
        List<AuditEvent> events = [.. Enumerable.Range(0, 3 * TrailQueue.MaxQueued).Select(i => TrailFolder.Event($"t{i}"))];
        using var room = Trail.TakeRoom(events)!;
        var written = room.RecordOnDiskAsync(events);
        Trail.Record(TrailFolder.Event("meanwhile"));
        _disk.Release();
        Assert.Null(await written);
        await StopAsync();
        Assert.Equal(0, Trail.LostEvents);
        Assert.Equal([.. events.Select(e => e.Resource), "Topic:meanwhile"], Topics());
        Assert.Null(_folder.Verify().Problem);
    }

    [Fact]
    public async Task A_reader_can_wait_for_the_events_that_came_before_it()
    {
        Trail.Record(TrailFolder.Event("first"));
        Trail.Record(TrailFolder.Event("second"));
        var caughtUp = Trail.CatchUpAsync();
        Assert.False(caughtUp.IsCompleted);

        _disk.Release();
        await caughtUp.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        Assert.Equal(["Topic:first", "Topic:second"], Topics());
        Assert.True(Trail.CatchUpAsync().IsCompleted);
    }

    [Fact]
    public async Task A_reader_does_not_wait_for_a_trail_that_cannot_be_written()
    {
        Trail.Record(TrailFolder.Event("waiting"));
        await FailAsync();
        Assert.True(Trail.CatchUpAsync().IsCompleted);
    }

    [Fact]
    public async Task A_refused_change_keeps_only_its_first_keys_while_it_waits()
    {
        Trail.Record(TrailFolder.Event("refused") with { Result = AuditResult.Failure, Changes = [.. Enumerable.Range(0, 100_000).Select(i => new AuditChange($"k{i}", null, "v"))] });
        _disk.Release();
        await StopAsync();
        Assert.Equal(["Topic:refused"], Topics());
    }

    [Fact]
    public async Task A_refused_change_with_long_texts_names_only_a_few_of_them()
    {
        Trail.Record(TrailFolder.Event("refused") with { Result = AuditResult.Failure, Changes = [.. Enumerable.Range(0, 16).Select(i => new AuditChange($"k{i}", null, new string('v', 510)))] });
        await StopAsync();
        var line = Assert.Single(_folder.Lines(), l => l.Contains("Topic:refused", StringComparison.Ordinal));
        Assert.Equal((true, false, true), (line.Contains("\"k1\"", StringComparison.Ordinal), line.Contains("\"k2\"", StringComparison.Ordinal), line.Contains("and 14 more", StringComparison.Ordinal)));
    }

    /// <summary>Such changes took three times their room, and the room was the same for every broker. Requests that changed nothing ended a small one.</summary>
    [Theory]
    [InlineData(15_000, 0)]
    [InlineData(1, 15_000)]
    public void Changes_with_long_texts_take_no_more_memory_than_the_trail_has_for_them(int nameLength, int clientIdLength)
    {
        const int limit = 4 << 20;
        _folder.Options = _folder.Options with { WaitingChangeBytes = limit };
        var trail = Trail;
        var before = GC.GetAllocatedBytesForCurrentThread();
        var texts = 0L;
        for (var i = 0; i < 10_000; i++)
        {
            AuditEvent[] events = [new(AuditType.TopicCreate, new AuditOrigin("alice", "10.0.0.7", new string('c', clientIdLength)), new string('n', nameLength), "Create")];
            using var room = trail.TakeRoom(events);
            if (room is null)
            {
                break;
            }

            // The hash of a long text needs its bytes for a moment.
            texts += nameLength + clientIdLength;
            _ = room.RecordOnDiskAsync(events).AsTask();
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before - texts, limit / 2, limit * 5 / 4);
    }

    [Fact]
    public async Task A_change_whose_lines_cannot_be_made_is_counted_as_lost_and_gives_its_room_back()
    {
        using (var room = Trail.TakeRoom(Huge())!)
        {
            await Assert.ThrowsAsync<NullReferenceException>(async () => await room.RecordOnDiskAsync([TrailFolder.Event("one"), TrailFolder.Event("broken") with { Changes = [default] }]));
        }

        using (var next = Trail.TakeRoom(Huge()))
        {
            Assert.NotNull(next);
        }

        await StopAsync();
        Assert.Single(_folder.Lines(), l => l.Contains("\"lost_events\":\"2\"", StringComparison.Ordinal));
    }

    [Fact]
    public void A_large_change_gets_no_room_while_another_one_has_it_and_small_ones_do()
    {
        using (var first = Trail.TakeRoom(Huge()))
        {
            Assert.NotNull(first);
            Assert.Null(Trail.TakeRoom(Huge()));
            using var small = Trail.TakeRoom([TrailFolder.Event("small")]);
            Assert.NotNull(small);
        }

        using var next = Trail.TakeRoom(Huge());
        Assert.NotNull(next);
    }

    [Fact]
    public async Task The_room_of_a_change_is_free_again_when_its_lines_are_on_disk()
    {
        using var room = Trail.TakeRoom(Huge())!;
        var written = room.RecordOnDiskAsync([TrailFolder.Event("one")]);
        Assert.Null(Trail.TakeRoom(Huge()));
        _disk.Release();
        Assert.Null(await written);
        using var next = Trail.TakeRoom(Huge());
        Assert.NotNull(next);
    }

    [Fact]
    public async Task Changes_beyond_the_room_go_on_and_are_counted_while_the_disk_is_full_if_the_operator_wants_that()
    {
        _folder.Options = _folder.Options with { OnFailure = AuditFailureMode.Continue };
        await FailAsync();
        using var first = Trail.TakeRoom(Huge());
        using var second = Trail.TakeRoom(Huge())!;
        Assert.Null(await second.RecordOnDiskAsync([TrailFolder.Event("one"), TrailFolder.Event("two")]));
        Assert.Equal(2, Trail.LostEvents);
    }

    [Fact]
    public async Task A_change_is_acknowledged_when_the_last_of_its_lines_is_on_disk()
    {
        var padded = TrailFolder.Event("orders") with { Changes = [.. Enumerable.Repeat(new AuditChange(new string('x', 500), null, "Allow"), 5000), new("User:mallory", null, "Allow")] };
        _disk.Release();
        using var room = Trail.TakeRoom([padded])!;
        Assert.Null(await room.RecordOnDiskAsync([padded]));
        Assert.Contains("User:mallory", _folder.Lines()[^1], StringComparison.Ordinal);
        Assert.Null(_folder.Verify().Problem);
    }

    [Fact]
    public async Task A_change_that_frees_the_disk_goes_on_while_the_disk_is_full_and_is_written_later()
    {
        await FailAsync();
        Assert.NotNull(Trail.Refusal);
        using var room = Trail.TakeRoom([TrailFolder.Event("cut")], freesDisk: true)!;
        Assert.Null(await room.RecordOnDiskAsync([TrailFolder.Event("cut")]));
        _disk.IsFull = false;
        await UntilAsync(() => Trail.Failure is null);
        await StopAsync();
        Assert.Equal(["Topic:cut"], Topics());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("needs", "linux")]
    public async Task The_trail_writes_only_a_few_MiB_more_to_a_disk_that_the_broker_is_short_of(bool isSameDisk)
    {
        _folder.Options = _folder.Options with { SparedDisk = (isSameDisk ? Path.GetTempPath() : "/proc", long.MaxValue) };
        _disk.Release();
        AuditEvent[] change = [TrailFolder.Event("orders") with { Changes = [new("key", null, new string('v', 1 << 20))] }];

        var (acknowledged, failure) = (0, (string?)null);
        while (acknowledged < 12 && failure is null)
        {
            using var room = Trail.TakeRoom(change)!;
            failure = await room.RecordOnDiskAsync(change);
            acknowledged += failure is null ? 1 : 0;
        }

        Assert.Equal(isSameDisk ? (7, true) : (12, false), (acknowledged, failure?.Contains("the broker needs them for its records", StringComparison.Ordinal) ?? false));
        Assert.Null(_folder.Verify().Problem);
    }

    /// <summary>Retention could not write its line, so the archives kept the disk full until the next start.</summary>
    [Fact]
    public async Task Retention_makes_room_although_the_trail_has_used_up_its_allowance()
    {
        _folder.Options = _folder.Options with { SparedDisk = (Path.GetTempPath(), long.MaxValue) };
        var expired = Path.Combine(Directory.CreateDirectory(_folder.Options.Folder).FullName, TrailNames.Archive(_time.GetUtcNow().AddYears(-2), lastSeq: 0, attempt: 0));
        await File.WriteAllTextAsync(expired, "", TestContext.Current.CancellationToken);

        // Retention begins after the first write, so its line comes behind these.
        _ = Trail.RecordOnDiskAsync(TrailFolder.Event("orders") with { Changes = [new("key", null, new string('v', 12 << 20))] }).AsTask();
        _disk.Release();

        await UntilAsync(() => !File.Exists(expired) && !File.Exists(expired + TrailNames.Compressed)).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Contains("the broker needs them for its records", await Trail.RecordOnDiskAsync(TrailFolder.Event("later")), StringComparison.Ordinal);
        Assert.Contains(_folder.Lines(), line => line.Contains("deleted_through", StringComparison.Ordinal));
        // Only retention's own line may pass the allowance. The events that wait could fill the disk.
        Assert.InRange(Trail.Written.Bytes, 8 << 20, 11 << 20);
    }

    [Fact]
    public async Task The_trail_leaves_a_recent_archive_plain_for_shippers()
    {
        var folder = Directory.CreateDirectory(_folder.Options.Folder).FullName;
        var older = Path.Combine(folder, TrailNames.Archive(_time.GetUtcNow().AddHours(-1), lastSeq: 0, attempt: 0));
        var recent = Path.Combine(folder, TrailNames.Archive(_time.GetUtcNow().AddMinutes(-1), lastSeq: 1, attempt: 0));
        await File.WriteAllTextAsync(older, "", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(recent, "", TestContext.Current.CancellationToken);
        Trail.Record(TrailFolder.Event("orders"));
        _disk.Release();

        // Archives are compressed from the newest to the oldest.
        await UntilAsync(() => !File.Exists(older)).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.True(File.Exists(recent));
    }

    [Fact]
    public async Task Retention_that_finds_no_memory_for_its_line_tries_again_soon()
    {
        _folder.Options = _folder.Options with { WaitingChangeBytes = 1 << 20 };
        var expired = Path.Combine(Directory.CreateDirectory(_folder.Options.Folder).FullName, TrailNames.Archive(_time.GetUtcNow().AddYears(-2), lastSeq: 0, attempt: 0));
        await File.WriteAllTextAsync(expired, "", TestContext.Current.CancellationToken);
        // The broker's own changes may take more than there is.
        var taken = Enumerable.Range(0, 10_000).Select(_ => Trail.TakeRoom([TrailFolder.Event("orders") with { Origin = AuditOrigin.Broker }])!).ToList();
        _disk.Release();
        await UntilAsync(() => !File.Exists(expired)).WaitAsync(TimeSpan.FromSeconds(30));
        // Retention looks once more after it has compressed the archive.
        await Task.Delay(200, TestContext.Current.CancellationToken);
        Assert.True(File.Exists(expired + TrailNames.Compressed));

        taken.ForEach(room => room.Dispose());

        await UntilAsync(() => !File.Exists(expired + TrailNames.Compressed)).WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task A_failed_trail_goes_on_after_an_operator_has_removed_its_folder()
    {
        Trail.Record(TrailFolder.Event("waiting"));
        await FailAsync();

        var removed = _folder.Options.Folder + "-removed";
        Directory.Move(_folder.Options.Folder, removed);
        Directory.Delete(removed, recursive: true);
        _disk.IsFull = false;

        await UntilAsync(() => Trail.Failure is null).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Null(await Trail.RecordOnDiskAsync(TrailFolder.Event("later")));
        Assert.All([TrailNames.Running, CheckpointKey.FileName], name => Assert.True(File.Exists(Path.Combine(_folder.Options.Folder, name)), name));
        await StopAsync();
        Assert.Equal(["Topic:waiting", "Topic:later"], Topics());
    }

    [Fact]
    public async Task A_user_who_logs_in_again_and_again_cannot_fill_the_trail()
    {
        AuditType[] types = [AuditType.AuthSuccess, AuditType.AuthLogout];
        foreach (var user in Enumerable.Repeat("alice", FrequentEvents.MaxPerKey + 500).Append("bob"))
        {
            Array.ForEach(types, type => Trail.Record(new AuditEvent(type, new AuditOrigin(user, "10.0.0.7"), "User:" + user, "Authenticate")));
        }

        await StopAsync();
        Assert.All(types, type =>
        {
            var lines = _folder.Lines().Where(l => l.Contains(type.Name, StringComparison.Ordinal)).ToList();
            Assert.Equal(FrequentEvents.MaxPerKey + 2, lines.Count(l => l.Contains("\"user\":\"alice\",\"client_ip\":\"10.0.0.7\"", StringComparison.Ordinal)));
            Assert.Contains("\"count\":499,", lines[^1], StringComparison.Ordinal);
            Assert.Single(lines, l => l.Contains("User:bob", StringComparison.Ordinal));
        });
    }

    [Fact]
    public async Task Repeated_events_go_on_being_counted_while_the_queue_is_full()
    {
        await FailAsync();
        var denied = TrailFolder.Event("secret", AuditResult.Denied);
        Trail.Record(denied);
        for (var i = 1; i < TrailQueue.MaxQueued; i++)
        {
            Trail.Record(TrailFolder.Event("t"));
        }

        Trail.Record(denied);
        _time.Advance(RepeatedEvents.Window);

        // The second attempt from now has begun after the window's end.
        var attempts = Trail.FailedWrites;
        await UntilAsync(() => Trail.FailedWrites >= attempts + 2);
        Trail.Record(denied);
        _disk.IsFull = false;
        await UntilAsync(() => Trail.Failure is null);
        await StopAsync();
        Assert.Equal(0, Trail.LostEvents);
        Assert.Contains("\"count\":2,", Assert.Single(_folder.Lines(), l => l.Contains("\"count\"", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    /// <summary>Events that count for more than all room. They share one text.</summary>
    private List<AuditEvent> Huge() => [.. Enumerable.Repeat(TrailFolder.Event(new string('x', 32 << 10)), (int)(_folder.Options.WaitingChangeBytes >> 16))];

    private static async Task UntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            await Task.Delay(20);
        }
    }

    private Task FailAsync()
    {
        _disk.IsFull = true;
        _disk.Release();
        return UntilAsync(() => Trail.Failure is not null);
    }

    private async Task StopAsync()
    {
        _disk.Release();
        await Trail.DisposeAsync();
    }

    private IEnumerable<string> Topics() => _folder.Lines().Where(l => l.Contains("topic.create", StringComparison.Ordinal)).Select(l => l.Split("\"resource\":\"")[1].Split('"')[0]);
}
