using System.Runtime.Versioning;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Writing;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Telemetry;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

[SupportedOSPlatform("linux")]
public sealed class TrailWriterTests : IDisposable
{
    private readonly TrailFolder _folder = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 3, 1, 12, 0, 0, TimeSpan.Zero));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Retention_has_a_turn_between_two_archives_that_are_compressed()
    {
        var folder = Directory.CreateDirectory(_folder.Options.Folder);
        for (var i = 1; i <= 3; i++)
        {
            File.WriteAllText(Path.Combine(folder.FullName, TrailNames.Archive(_time.GetUtcNow(), i, attempt: 0)), "line");
        }

        new TrailArchives(OsFiles.Instance, _folder.Options, _time).Compress(() =>
        {
            folder.GetFiles("*.log").FirstOrDefault()?.Delete();
            return true;
        });

        Assert.Equal([".gz"], folder.GetFiles().Select(file => file.Extension));
    }

    [Fact]
    public void Recent_archives_stay_plain_for_five_minutes_unless_they_are_too_many()
    {
        var folder = Directory.CreateDirectory(_folder.Options.Folder);
        for (var i = 1; i <= 4; i++)
        {
            File.WriteAllText(Path.Combine(folder.FullName, TrailNames.Archive(_time.GetUtcNow(), i, attempt: 0)), new string('x', 100));
        }

        IEnumerable<string> ExtensionsAfter(TimeSpan time)
        {
            _time.Advance(time);
            new TrailArchives(OsFiles.Instance, _folder.Options with { RetentionBytes = 800 }, _time).Compress(sparesRecent: true);
            return _folder.Names.Select(name => Path.GetExtension(name));
        }

        Assert.Equal([".gz", ".log", ".log", ".log"], ExtensionsAfter(TimeSpan.FromSeconds(299)));
        Assert.Equal([".gz", ".gz", ".gz", ".gz"], ExtensionsAfter(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Only_the_owner_can_read_the_key()
    {
        using var writer = _folder.Writer(_time);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_folder.Options.KeyPath));
    }

    [Fact]
    public void A_file_that_holds_another_key_is_named()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.Options.KeyPath)!);
        File.WriteAllText(_folder.Options.KeyPath, "secret");
        Assert.Contains(_folder.Options.KeyPath, Assert.Throws<InvalidDataException>(() => _folder.Writer(_time)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_chain_goes_on_after_a_restart()
    {
        Append("one");
        Append("two");
        var result = _folder.Verify();
        Assert.Equal((null, 4, 0), (result.Problem, result.Lines, result.Unproven));
        Assert.Equal(["one", "two"], Topics());
    }

    [Fact]
    public void A_day_and_a_size_have_files_of_their_own()
    {
        Append("one");
        _time.Advance(TimeSpan.FromDays(1));
        Append("two");
        _folder.Options = _folder.Options with { RotateBytes = 100 };
        Append("three");
        Assert.Equal(["audit-20260302T120000Z-000000000002.log", "audit-20260302T120000Z-000000000004.log", "audit.log", "audit.pub"], _folder.Names);
        Assert.Null(_folder.Verify().Problem);
        Assert.Equal(["one", "two", "three"], Topics());

        new TrailArchives(OsFiles.Instance, _folder.Options, _time).Compress();
        Assert.Equal(["audit-20260302T120000Z-000000000002.log.gz", "audit-20260302T120000Z-000000000004.log.gz", "audit.log", "audit.pub"], _folder.Names);
        Assert.Null(_folder.Verify().Problem);
        Assert.Equal(["one", "two", "three"], Topics());
    }

    [Fact]
    public void An_archive_that_cannot_be_compressed_stays_and_holds_up_no_other()
    {
        Append("one");
        _time.Advance(TimeSpan.FromDays(1));
        Append("two");
        _time.Advance(TimeSpan.FromDays(1));
        Append("three");
        var archives = _folder.Names.Where(n => n.StartsWith("audit-", StringComparison.Ordinal)).ToList();
        // A folder in the place of the unfinished copy cannot be written.
        Directory.CreateDirectory(Path.Combine(_folder.Options.Folder, archives[0] + ".gz.tmp", "in the way"));
        Assert.ThrowsAny<IOException>(() => new TrailArchives(OsFiles.Instance, _folder.Options, _time).Compress());
        Assert.Equal([archives[0], archives[1] + ".gz", "audit.log", "audit.pub"], _folder.Names);
        Assert.Equal(["one", "two", "three"], Topics());
    }

    [Fact]
    public void Retention_deletes_old_archives_and_says_so_in_the_trail()
    {
        for (var day = 0; day < 5; day++)
        {
            Append($"day{day}");
            _time.Advance(TimeSpan.FromDays(1));
        }

        _folder.Options = _folder.Options with { RetentionDays = 3 };
        var archives = new TrailArchives(OsFiles.Instance, _folder.Options, _time);
        var (names, last) = archives.Expired();
        Assert.Equal(("audit-20260302T120000Z-000000000002.log", 2), (Assert.Single(names), last));
        archives.Delete(names);
        Assert.Equal("Lines 1 to 2 were removed. Retention has not deleted them.", _folder.Verify().Problem?.Text);
        using (var writer = _folder.Writer(_time))
        {
            writer.Append([new TrailEntry(TrailArchives.RetentionEvent(names, last), _time.GetUtcNow())]);
        }

        Assert.Equal((null, 3), (_folder.Verify().Problem, _folder.Verify().FirstSeq));

        // The newest archives and the current file stay, whatever they take.
        archives = new TrailArchives(OsFiles.Instance, _folder.Options with { RetentionBytes = new FileInfo(_folder.Current).Length + 10 }, _time);
        Assert.Equal(4, archives.Expired().Names.Count);
    }

    [Fact]
    [Trait("needs", "linux")]
    public void The_trail_goes_on_in_a_new_file_when_logrotate_takes_the_old_one()
    {
        using var writer = _folder.Writer(_time);
        writer.Append(TrailFolder.Entries(_time, "one"));
        File.Move(_folder.Current, _folder.Current + ".1");
        writer.Append(TrailFolder.Entries(_time, "two"));
        writer.Append(TrailFolder.Entries(_time, "three"));
        Assert.Equal(2, TrailFolder.LinesOf(_folder.Current + ".1").Count);
        Assert.Equal((null, 1), (_folder.Verify().Problem, _folder.Verify().Repairs));
        Assert.Equal(["one", "two", "three"], Topics());
    }

    [Fact]
    public void Events_after_a_removal_of_the_file_are_kept_and_the_removed_ones_missed()
    {
        using var writer = _folder.Writer(_time);
        writer.Append(TrailFolder.Entries(_time, "one"));
        File.Delete(_folder.Current);
        writer.Append(TrailFolder.Entries(_time, "two"));
        writer.Append(TrailFolder.Entries(_time, "three"));
        Assert.Equal(["two", "three"], Topics());
        Assert.Equal("Line 1 was removed. Retention has not deleted them.", _folder.Verify().Problem?.Text);
    }

    [Fact]
    public void Events_after_an_edit_of_the_file_are_kept_and_the_edit_is_found()
    {
        using var writer = _folder.Writer(_time);
        writer.Append(TrailFolder.Entries(_time, "one", "two"));

        // As sed -i does it: another file takes the name.
        File.WriteAllText(_folder.Current + ".new", File.ReadAllText(_folder.Current).Replace("Topic:one", "Topic:eno", StringComparison.Ordinal));
        File.Move(_folder.Current + ".new", _folder.Current, overwrite: true);
        writer.Append(TrailFolder.Entries(_time, "three"));
        writer.Append(TrailFolder.Entries(_time, "four"));
        Assert.Equal(["eno", "two", "three", "four"], Topics());
        Assert.Equal("Line 1 was changed: its hash is another one.", _folder.Verify().Problem?.Text);
    }

    [Theory]
    [InlineData("{\"id\":\"0190")]
    [InlineData("\0\0\0\0")]
    [InlineData("{\"id\"\0\0\0\"}\n{\"id\":\"a whole line after a lost page\"}\n")]
    public void A_torn_end_is_mended_by_an_event_that_says_so(string torn)
    {
        Append("one");
        File.AppendAllText(_folder.Current, torn);
        Append("two");
        var lines = _folder.Lines();
        Assert.All(lines, AuditSchema.Check);
        Assert.Contains($"\"removed_bytes\":\"{Encoding.UTF8.GetByteCount(torn)}\"", Assert.Single(lines, l => l.Contains("audit.repair", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.Equal((null, 1), (_folder.Verify().Problem, _folder.Verify().Repairs));
        Assert.Equal(["one", "two"], Topics());
        Assert.Equal(torn.Trim('\0').Length > 0, _folder.Names.Any(n => n.StartsWith("torn-20260301T120000Z", StringComparison.Ordinal) && File.ReadAllText(Path.Combine(_folder.Options.Folder, n)) == torn));
    }

    /// <param name="fromEnd">The distance of the unreadable page from the file's last page, in pages.</param>
    [Theory, InlineData(0), InlineData(1), InlineData(20)]
    public void A_page_that_the_disk_cannot_read_is_left_behind_and_the_trail_goes_on_in_a_new_file(int fromEnd)
    {
        string[] before = [.. Enumerable.Range(0, 300).Select(i => $"topic{i}")];
        Append(before);
        var known = _folder.Verify().Last;
        var bytes = File.ReadAllBytes(_folder.Current);
        var files = new UnreadablePage(_folder.Options.Folder, (bytes.Length / UnreadablePage.Bytes) - fromEnd);
        for (var start = 0; start < 2; start++)
        {
            using var writer = _folder.Writer(_time, known, files);
            writer.Append(TrailFolder.Entries(_time, $"after{start}"));
        }

        // The old file is whole, and the chain goes on after its last line. Once the disk can read it again, nothing is missing.
        Assert.Equal(bytes, File.ReadAllBytes(Path.Combine(_folder.Options.Folder, Assert.Single(_folder.Names, n => n.StartsWith("audit-", StringComparison.Ordinal)))));
        Assert.Equal([.. before, "after0", "after1"], Topics());
        Assert.Null(_folder.Verify().Problem);
        Assert.Single(_folder.Lines(), l => l.Contains("The disk cannot read the end of the file.", StringComparison.Ordinal));
        Assert.DoesNotContain(_folder.Lines(), l => l.Contains("Another program", StringComparison.Ordinal));
    }

    [Fact]
    public void A_trail_that_was_cut_while_the_broker_was_down_is_missed()
    {
        Append("one", "two");
        var known = _folder.Verify().Last;
        File.Delete(_folder.Current);
        using (var writer = _folder.Writer(_time, known))
        {
            writer.Append(TrailFolder.Entries(_time, "three"));
        }

        Assert.Contains("The trail ended at line 0, but line 3 had been signed.", _folder.Lines()[0], StringComparison.Ordinal);
        Assert.Equal("Lines 1 to 3 were removed. Retention has not deleted them.", _folder.Verify().Problem?.Text);
    }

    [Fact]
    public void A_batch_of_many_large_events_is_written_in_parts()
    {
        using var writer = _folder.Writer(_time);
        var entries = Enumerable.Range(0, 5000).Select(i => new TrailEntry(TrailFolder.Event(i + new string('x', 400)), _time.GetUtcNow())).ToList();
        var parts = 0;
        while (entries.Count > 0)
        {
            entries.RemoveRange(0, writer.Append(entries));
            parts++;
        }

        Assert.InRange(parts, 2, 10);
        Assert.Equal((null, 5005), (_folder.Verify().Problem, _folder.Verify().Lines));
    }

    /// <summary>The disk cannot read one page (EIO) of the file that was <c>audit.log</c> at first, whatever its name is now.</summary>
    private sealed class UnreadablePage(string folder, int page) : ForwardedFiles
    {
        public const int Bytes = 4096;

        private string _path = Path.Combine(folder, "audit.log");

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            return path == _path ? new UnreadableFile(file, page * Bytes) : file;
        }

        public override void Rename(string from, string to)
        {
            base.Rename(from, to);
            _path = from == _path ? to : _path;
        }

        private sealed class UnreadableFile(IFile file, long position) : ForwardedFile(file)
        {
            public override int Read(Span<byte> destination, long from)
                => from < position + Bytes && position < from + destination.Length ? throw new IOException("Input/output error") : base.Read(destination, from);
        }
    }

    private void Append(params string[] topics)
    {
        using var writer = _folder.Writer(_time);
        writer.Append(TrailFolder.Entries(_time, topics));
        writer.Sign();
    }

    private IReadOnlyList<string> Topics() => [.. _folder.Lines().Where(l => l.Contains("topic.create", StringComparison.Ordinal)).Select(l => l[(l.IndexOf("Topic:", StringComparison.Ordinal) + 6)..].Split('"')[0])];
}
