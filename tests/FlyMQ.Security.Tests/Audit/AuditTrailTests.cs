using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Security.Tests.Audit;

public sealed class AuditTrailTests : IDisposable
{
    private readonly TrailFolder _folder = new();
    private readonly List<ChainHead> _signed = [];
    private readonly LoggedLines _warnings = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_change_is_acknowledged_after_its_line_is_in_the_file()
    {
        await using var trail = Start();
        var names = new ConcurrentBag<string>();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(thread => Task.Run(async () =>
        {
            for (var i = 0; i < 50; i++)
            {
                var name = $"t{thread}-{i}";
                Assert.Null(await trail.RecordOnDiskAsync(TrailFolder.Event(name)));
                Assert.Contains($"\"Topic:{name}\"", await File.ReadAllTextAsync(_folder.Current), StringComparison.Ordinal);
                names.Add(name);
            }
        })));
        await trail.DisposeAsync();
        Assert.All(names, name => Assert.Single(_folder.Lines(), l => l.Contains($"\"Topic:{name}\"", StringComparison.Ordinal)));
        var result = _folder.Verify();
        Assert.Equal((null, 0, 401), (result.Problem, result.Unproven, result.Lines));
        Assert.Equal(result.Last, _signed[^1]);
        Assert.Empty(_warnings);
        Assert.All(_folder.Lines(), AuditSchema.Check);
    }

    [Fact]
    public async Task Events_that_nobody_waits_for_are_written_before_the_end()
    {
        await using (var trail = Start())
        {
            for (var i = 0; i < 100; i++)
            {
                trail.Record(TrailFolder.Event("ok"));
                trail.Record(TrailFolder.Event("secret", AuditResult.Denied));
            }
        }

        var lines = _folder.Lines();
        Assert.Equal(100, lines.Count(l => l.Contains("Topic:ok", StringComparison.Ordinal)));
        var denied = lines.Where(l => l.Contains("Topic:secret", StringComparison.Ordinal)).ToList();
        Assert.Equal(2, denied.Count);
        Assert.Contains("\"count\":99,", denied[1], StringComparison.Ordinal);
        Assert.All(lines, AuditSchema.Check);
    }

    [Theory]
    [InlineData(AuditFailureMode.Block)]
    [InlineData(AuditFailureMode.Continue)]
    public async Task Changes_are_refused_while_the_trail_cannot_be_written_unless_the_operator_wants_otherwise(AuditFailureMode mode)
    {
        _folder.Options = _folder.Options with { OnFailure = mode };

        // A file in the place of the folder: the trail cannot be written, whoever runs the test.
        await File.WriteAllTextAsync(_folder.Options.Folder, "");
        await using var trail = Start();
        var answer = await trail.RecordOnDiskAsync(TrailFolder.Event("one"));
        Assert.NotNull(trail.Failure);
        Assert.Equal(mode == AuditFailureMode.Block, answer?.StartsWith("The change was made, but the audit trail could not be written", StringComparison.Ordinal) ?? false);
        Assert.Equal(mode == AuditFailureMode.Block, trail.Refusal?.StartsWith("Administrative changes are refused", StringComparison.Ordinal) ?? false);

        // Mended, the trail has the event that could not be written before.
        File.Delete(_folder.Options.Folder);
        while (trail.Failure is not null)
        {
            await Task.Delay(20);
        }

        Assert.Null(trail.Refusal);
        Assert.Null(await trail.RecordOnDiskAsync(TrailFolder.Event("two")));
        Assert.Equal(["one", "two"], _folder.Lines().Where(l => l.Contains("Topic:", StringComparison.Ordinal)).Select(l => l.Split("Topic:")[1].Split('"')[0]));
        Assert.Null(_folder.Verify().Problem);
    }

    [Fact]
    public async Task Events_beyond_the_queue_are_counted_in_the_trail()
    {
        await File.WriteAllTextAsync(_folder.Options.Folder, "");
        await using (var trail = Start())
        {
            while (trail.Failure is null)
            {
                await Task.Delay(20);
            }

            for (var i = 0; i < TrailQueue.MaxQueued + 7; i++)
            {
                trail.Record(TrailFolder.Event("t"));
            }

            Assert.Equal(7, trail.LostEvents);
            File.Delete(_folder.Options.Folder);
            while (trail.Failure is not null)
            {
                await Task.Delay(20);
            }
        }

        var lines = _folder.Lines();
        Assert.Equal(TrailQueue.MaxQueued, lines.Count(l => l.Contains("topic.create", StringComparison.Ordinal)));
        Assert.Contains("\"lost_events\":\"7\"", Assert.Single(lines, l => l.Contains("audit.repair", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.All(lines, AuditSchema.Check);
    }

    [Fact]
    public async Task A_start_after_a_kill_tells_that_a_change_may_lack_its_line()
    {
        await using (var first = Start())
        {
            Assert.Null(await first.RecordOnDiskAsync(TrailFolder.Event("one")));
        }

        // The second process has written nothing when its files are copied, as a kill would leave them.
        using var killed = new TrailFolder();
        killed.Options = killed.Options with { KeyFile = _folder.Options.KeyFile };
        await using (Start())
        {
            Directory.CreateDirectory(killed.Options.Folder);
            Array.ForEach(Directory.GetFiles(_folder.Options.Folder), file => File.Copy(file, Path.Combine(killed.Options.Folder, Path.GetFileName(file))));
        }

        await Start(killed).DisposeAsync();
        await Start(killed).DisposeAsync();
        Assert.Contains("may lack its line", Assert.Single(killed.Lines(), l => l.Contains("audit.repair", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.All(killed.Lines(), AuditSchema.Check);
        Assert.Null(killed.Verify().Problem);
        Assert.Equal(0, _folder.Verify().Repairs);
    }

    [Fact]
    public async Task A_stop_during_a_change_is_told_by_the_next_start()
    {
        var trail = Start();
        using var room = trail.TakeRoom([TrailFolder.Event("late")])!;
        await trail.DisposeAsync();
        Assert.NotNull(await room.RecordOnDiskAsync([TrailFolder.Event("late")]));
        Assert.Null(trail.TakeRoom([TrailFolder.Event("later")]));
        await Start().DisposeAsync();
        Assert.Equal(1, _folder.Verify().Repairs);
    }

    // Ten thousand events may wait, and each of their texts may have 32,767 characters.
    [Fact]
    public async Task Events_that_wait_have_short_texts()
    {
        await File.WriteAllTextAsync(_folder.Options.Folder, "");
        await using (var trail = Start())
        {
            while (trail.Failure is null)
            {
                await Task.Delay(20);
            }

            var texts = Record(trail);
            GC.Collect();
            Assert.All(texts, text => Assert.False(text.IsAlive));
            File.Delete(_folder.Options.Folder);
            while (trail.Failure is not null)
            {
                await Task.Delay(20);
            }
        }

        var line = Assert.Single(_folder.Lines(), l => l.Contains("topic.create", StringComparison.Ordinal));
        Assert.All("urclmaekon", c => Assert.Contains(new string(c, 400), line, StringComparison.Ordinal));

        [MethodImpl(MethodImplOptions.NoInlining)]
        static List<WeakReference> Record(AuditTrail trail)
        {
            var texts = "urclmaekon".ToDictionary(c => c, c => new string(c, 32_767));
            trail.Record(new AuditEvent(AuditType.TopicCreate, new AuditOrigin(texts['u'], "10.0.0.7", texts['c'], texts['l']), texts['r'], texts['a'], AuditResult.Denied)
            {
                Mechanism = texts['m'], Error = texts['e'], Changes = [new AuditChange(texts['k'], texts['o'], texts['n'])],
            });
            return [.. texts.Values.Select(text => new WeakReference(text))];
        }
    }

    private AuditTrail Start(TrailFolder? folder = null) => AuditTrail.Start(OsFiles.Instance, (folder ?? _folder).Options, nodeId: 1, TimeProvider.System, _warnings, ChainHead.Start, _signed.Add);
}
