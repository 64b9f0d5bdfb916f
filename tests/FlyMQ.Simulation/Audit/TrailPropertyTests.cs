using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Audit;

/// <summary>The audit trail on a disk that fills up, fails, and loses its power or its process at any moment.</summary>
public class TrailPropertyTests
{
    private const int Steps = 60;

    [Fact]
    [Trait("scaled", "simulation")]
    public Task Acknowledged_events_are_in_an_unbroken_chain() => Seeds.RunAsync(TestSize.Of(6, 300), (seed, story) => new Run(new Random(seed), story).Go());

    /// <summary>The disk kept sectors of both attempts, and the verification took the mixed line for a forgery.</summary>
    [Fact]
    [Trait("scaled", "simulation")]
    public Task A_power_loss_during_the_retry_of_a_failed_write_leaves_an_unbroken_chain() => Seeds.RunAsync(TestSize.Of(6, 100), (seed, story) => new Run(new Random(seed), story).LosePowerInRetry());

    /// <summary>Each attempt left a file, and the broker tries every second.</summary>
    /// <param name="full">A part of the name of the file whose writes find no room.</param>
    [Theory, InlineData("audit.log"), InlineData("torn-")]
    public void A_torn_end_is_kept_once_when_its_repair_is_tried_again(string full)
    {
        var (disk, time) = (new SimulatedDisk(new Random(1)), new FakeTimeProvider());
        var options = new AuditOptions { Folder = "/data/audit", KeyFile = "/data/audit/audit.key" };
        TrailEntry[] line = [new(new AuditEvent(AuditType.TopicCreate, new AuditOrigin("alice", "::1"), "Topic:orders", "Create"), time.GetUtcNow())];
        byte[] torn;
        using (var last = new TrailWriter(disk, options, 1, time, ChainHead.Start))
        {
            last.Append(line);
            using var file = disk.Open("/data/audit/audit.log", FileOpenMode.Existing, FileAccessHint.Buffered);
            // As on a full disk, the write ends with a page. The rest of that page is too short for the repair.
            while (4096 - (file.Length % 4096) > 300)
            {
                last.Append(line);
            }

            torn = [.. Enumerable.Repeat((byte)'x', (int)(4096 - (file.Length % 4096)))];
            file.Write(torn, file.Length);
        }

        using var writer = new TrailWriter(disk, options, 1, time, ChainHead.Start);
        disk.WhileWaiting = path => disk.Capacity = path.Contains(full, StringComparison.Ordinal) && disk.FileExists(path) ? 0 : long.MaxValue;
        Assert.Throws<StorageFullException>(() => writer.Append([]));

        time.Advance(TimeSpan.FromSeconds(1));
        (disk.WhileWaiting, disk.Capacity) = (null, long.MaxValue);
        writer.Append([]);
        var copy = Assert.Single(disk.List(options.Folder), entry => entry.Name.StartsWith("torn-", StringComparison.Ordinal));
        Assert.Equal(torn, AtomicFile.Read(disk, $"{options.Folder}/{copy.Name}"));
    }

    private sealed class Run(Random random, List<string> story)
    {
        private static readonly AuditOptions Options = new() { Folder = "/data/audit", KeyFile = "/data/audit/audit.key", RotateBytes = 6000, CheckpointLines = 5 };

        private readonly SimulatedDisk _disk = new(random);
        private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 3, 1, 0, 0, 0, TimeSpan.Zero));
        private readonly List<int> _acknowledged = [];

        // Events of writes that the process did not survive. Each may be in the trail, or not.
        private readonly HashSet<int> _unknown = [];
        private int _next;

        public void Go()
        {
            for (var step = 0; step < Steps;)
            {
                if (random.Next(3) == 0)
                {
                    _disk.LosePowerAfter(random.Next(40));
                }

                try
                {
                    step += Live(random.Next(1, 15));
                    Tell("killed");
                    _disk.Kill();
                }
                catch (PowerLossException)
                {
                    Tell("power lost");
                    _disk.LosePower();
                    step++;
                }
            }

            RecoverAndCheck();
        }

        public void LosePowerInRetry()
        {
            using var writer = new TrailWriter(_disk, Options, 1, _time, ChainHead.Start);
            Append(writer, 1);
            _disk.FailFlushAfter(0);
            _disk.LosePowerAfter(random.Next(3, 7));
            Assert.Throws<PowerLossException>(() =>
            {
                Append(writer, 20);
                Append(writer, 1);
            });
            _disk.LosePower();
            RecoverAndCheck();
        }

        private void RecoverAndCheck()
        {
            _disk.StopFailing();
            using (var last = new TrailWriter(_disk, Options, 1, _time, ChainHead.Start))
            {
                last.Append([]);
                last.Sign();
            }

            Check();
        }

        /// <summary>One life of the broker.</summary>
        private int Live(int steps)
        {
            _disk.StopFailing();
            var writer = new TrailWriter(_disk, Options, 1, _time, ChainHead.Start);
            for (var i = 0; i < steps; i++)
            {
                _time.Advance(TimeSpan.FromMinutes(random.Next(200)));
                switch (random.Next(10))
                {
                    case 0:
                        _disk.FailFlushAfter(random.Next(3), withNoSpace: random.Next(2) == 0);
                        break;
                    case 1:
                        _disk.Capacity = _disk.UsedBytes + random.Next(12_000);
                        break;
                    case 2:
                        _disk.StopFailing();
                        Attempt(() => new TrailArchives(_disk, Options, _time).Compress());
                        break;
                    default:
                        Append(writer, random.Next(1, 8));
                        break;
                }
            }

            return steps;
        }

        private void Append(TrailWriter writer, int count)
        {
            var numbers = Enumerable.Range(_next, count).ToList();
            _next += count;
            _unknown.UnionWith(numbers);
            List<TrailEntry> entries = [.. numbers.Select(n => new TrailEntry(new AuditEvent(AuditType.TopicCreate, new AuditOrigin("alice", "::1"), $"Topic:{n}", "Create"), _time.GetUtcNow()))];
            for (var attempt = 0; !Attempt(() => Assert.Equal(count, writer.Append(entries))); attempt++)
            {
                Assert.True(attempt < 100, "The trail does not recover.");
                if (random.Next(3) == 0)
                {
                    _disk.StopFailing();
                }
            }

            Tell($"acknowledged {numbers[0]} to {numbers[^1]}");
            _acknowledged.AddRange(numbers);
            _unknown.ExceptWith(numbers);
        }

        private bool Attempt(Action action)
        {
            try
            {
                action();
                return true;
            }
            catch (IOException e)
            {
                Tell(e.Message);
                return false;
            }
        }

        private void Check()
        {
            var result = TrailVerifier.Verify(_disk, Options.Folder, CheckpointKey.Read(_disk, "/data/audit/audit.pub"));
            Assert.Null(result.Problem);
            Assert.Equal(0, result.Unproven);
            var found = new List<int>();
            foreach (var path in TrailFiles.InOrder(_disk, Options.Folder))
            {
                using var lines = TrailLines.Open(_disk, path);
                while (lines.MoveNext())
                {
                    var line = System.Text.Encoding.UTF8.GetString(lines.Line.Span);
                    if (line.Contains("topic.create", StringComparison.Ordinal))
                    {
                        found.Add(int.Parse(line.Split("Topic:")[1].Split('"')[0], System.Globalization.CultureInfo.InvariantCulture));
                    }
                }
            }

            Assert.Equal(_acknowledged, found.Where(n => !_unknown.Contains(n)));
            Assert.Equal(found.Distinct().Count(), found.Count);
        }

        private void Tell(string what) => story.Add(what);
    }
}
