using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Base.Portable;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests.Platforms;

/// <summary>The portable files behave as those of Linux do, and each test holds them to <see cref="WindowsRules"/>.</summary>
public sealed class PortableFilesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-portable-").FullName;
    private readonly WindowsRules _rules = new();
    private readonly PortableFiles _files;

    public PortableFilesTests() => _files = new PortableFiles(_rules.Check);

    public void Dispose()
    {
        Directory.Delete(_folder, recursive: true);
        Assert.Empty(_rules.Broken);
    }

    [Fact]
    public void The_rules_notice_an_open_file()
    {
        var rules = new WindowsRules();
        using var file = Create("a", "");

        rules.Check(At("a"));
        rules.Check(_folder);
        rules.Check(At("b"));

        Assert.Equal([At("a"), At("a")], rules.Broken);
    }

    [Fact]
    public void An_open_file_replaces_an_open_file_and_both_stay_readable()
    {
        using (var old = Create("a", "old"))
        using (var next = Create("a.tmp", "new"))
        {
            _files.Rename(At("a.tmp"), At("a"));
            next.Write("er"u8, 3);

            Assert.Equal(("old", "newer"), (TextOf(old), TextOf(next)));
            Assert.Equal(FilePlace.Deleted, old.PlaceOf(At("a")));
            Assert.Equal((FilePlace.Here, FilePlace.Moved), (next.PlaceOf(At("a")), next.PlaceOf(At("a.tmp"))));
            Assert.Equal([new FolderEntry("a", IsFolder: false, 5)], _files.List(_folder));
        }

        Assert.Equal([At("a")], Directory.GetFileSystemEntries(_folder));
        Assert.Equal("newer", File.ReadAllText(At("a")));
    }

    [Fact]
    public void A_deleted_file_frees_its_name_at_once_and_goes_with_its_last_handle()
    {
        using (var second = Create("a", "old"))
        {
            var first = _files.Open(At("a"), FileOpenMode.Read);
            _files.Delete(At("a"));
            Create("a", "new").Dispose();
            first.Dispose();

            Assert.Equal("old", TextOf(second));
        }

        Assert.Equal([At("a")], Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public void A_folder_with_open_files_is_renamed_and_deleted()
    {
        _files.CreateFolder(At("log/inner"));
        using (var file = Create("log/inner/a", "one"))
        {
            _files.RenameFolder(At("log"), At("gone"));
            file.Write(" two"u8, 3);
            Assert.Equal("one two", File.ReadAllText(At("gone/inner/a")));

            _files.DeleteFolder(At("gone"));
            Assert.Equal("one two", TextOf(file));
            Assert.Empty(_files.List(_folder));
        }

        Assert.Empty(Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public async Task Reads_go_on_while_their_folder_is_renamed()
    {
        _files.CreateFolder(At("0"));
        using var file = Create("0/a", "same");
        var renames = Task.Run(() =>
        {
            for (var i = 0; i < 20; i++)
            {
                _files.RenameFolder(At($"{i}"), At($"{i + 1}"));
            }
        });

        while (!renames.IsCompleted)
        {
            Assert.Equal("same", TextOf(file));
        }

        await renames;
        Assert.Equal(FilePlace.Here, file.PlaceOf(At("20/a")));
    }

    [Fact]
    public void A_failed_rename_leaves_the_file_open()
    {
        using var file = Create("a", "kept");

        Assert.ThrowsAny<IOException>(() => _files.Rename(At("a"), At("missing/b")));

        Assert.Equal(("kept", FilePlace.Here), (TextOf(file), file.PlaceOf(At("a"))));
    }

    [Fact]
    public void A_rename_waits_for_another_program_to_close_the_file()
    {
        const int SharingViolation = unchecked((int)0x80070020);
        var refusals = 2;
        var files = new PortableFiles(path => _ = refusals-- > 0 ? throw new IOException(path, SharingViolation) : 0);
        File.WriteAllText(At("a"), "text");

        files.Rename(At("a"), At("b"));

        Assert.Equal("text", File.ReadAllText(At("b")));
    }

    [Fact]
    public void A_file_that_another_program_has_replaced_is_noticed_and_keeps_its_handle()
    {
        using var file = Create("a", "ours");
        File.Move(At("a"), At("b"));
        File.WriteAllText(At("a"), "theirs");

        Assert.Equal(FilePlace.Deleted, file.PlaceOf(At("a")));
        _files.Rename(At("a"), At("c"));
        Assert.Equal("ours", TextOf(file));
    }

    [Fact]
    public void A_listing_removes_what_a_killed_process_has_left_and_spares_what_a_live_one_reads()
    {
        File.WriteAllText(At(".flymq-deleted-left"), "left");
        using var file = Create("a", "read");
        _files.Delete(At("a"));

        Assert.Empty(new PortableFiles().List(_folder));

        Assert.Equal(["read"], Directory.GetFiles(_folder).Select(File.ReadAllText));
    }

    [Fact]
    public void Errors_are_those_of_the_interface()
    {
        using var held = _files.TryLock(At("lock"));
        Create("a", "").Dispose();

        Assert.NotNull(held);
        Assert.Null(_files.TryLock(At("lock")));
        Assert.Throws<FileNotFoundException>(() => _files.Open(At("missing/a"), FileOpenMode.Read));
        Assert.Throws<IOException>(() => _files.Open(At("a"), FileOpenMode.CreateNewPrivate));
        Assert.Throws<IOException>(() => _files.Open(_folder, FileOpenMode.Existing));
        Assert.IsType<StorageFullException>(FileErrors.Translate(new IOException("", 28), "a"));
        Assert.IsType<StorageFullException>(FileErrors.Translate(new IOException("", unchecked((int)0x80070070)), "a"));
    }

    [Fact]
    public async Task A_store_compacts_and_deletes_under_a_reader_and_opens_with_the_files_of_Linux()
    {
        var config = LogConfig.Default with { SegmentBytes = 1000, Compaction = new CompactionConfig() };
        var (kept, deleted) = (new TopicIdPartition(Guid.NewGuid(), 0), new TopicIdPartition(Guid.NewGuid(), 0));
        List<byte[]> compacted;
        await using (var store = Open(_files))
        {
            var log = await Fill(store, kept, "kept");
            var leaving = await Fill(store, deleted, "deleted");
            using var reader = leaving.Read(Offset.Zero, leaving.EndOffset, 100, atLeastOneBatch: true).Records;
            await store.DeleteAsync(deleted);
            while (store.CleanOnce())
            {
                store.CheckpointOnce();
            }

            compacted = [.. log.ReadAll(Offset.Zero).Select(batch => batch.Bytes)];
            Assert.InRange(compacted.Count, 1, 19);
            await store.CloseCleanlyAsync(default);
        }

        await using var again = Open(OsFiles.Instance);
        Assert.Equal(compacted, again.Find(kept)!.ReadAll(Offset.Zero).Select(batch => batch.Bytes));
        Assert.Equal([At("topics/kept-0")], Directory.GetFileSystemEntries(At("topics")));
        Assert.Contains(At("topics/deleted-0"), _rules.Changed);
        Assert.Contains(At($"topics/kept-0/{0:d20}.log"), _rules.Changed);

        LogStore Open(IFiles files) =>
            LogStore.Open(
                files,
                new LogStoreOptions
                {
                    DataDir = _folder,
                    Threads = false,
                    MinFreeBytes = 0,
                },
                _ => config,
                new FakeTimeProvider(),
                NullLogger.Instance
            );

        async Task<IPartitionLog> Fill(LogStore store, TopicIdPartition id, string topic)
        {
            var log = await store.CreateAsync(id, topic, config);
            log.Listener = new Cleanable(log);
            for (byte i = 0; i < 20; i++)
            {
                log.Append(TestBatches.Batch(3, valueBytes: 60, fill: i), new LeaderEpoch(1));
            }

            store.FlushOnce();
            log.HighWatermark = log.EndOffset;
            while (store.SettleOnce()) { }

            store.CheckpointOnce();
            return log;
        }
    }

    private static string TextOf(IFile file)
    {
        var bytes = new byte[100];
        return Encoding.ASCII.GetString(bytes, 0, file.Read(bytes, 0));
    }

    private string At(string name) => Path.Combine(_folder, name);

    private IFile Create(string name, string text)
    {
        var file = _files.Open(At(name), FileOpenMode.CreateNew);
        file.Write(Encoding.ASCII.GetBytes(text), 0);
        return file;
    }
}
