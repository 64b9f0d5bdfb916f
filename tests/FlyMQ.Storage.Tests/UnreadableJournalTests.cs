using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The disk cannot read one page of the journal (EIO). A start needs only the pages that have records which no checkpoint covers.</summary>
public sealed class UnreadableJournalTests : IDisposable
{
    private const int PageBytes = 4096, PagesOfFile = 16, FileBytes = PagesOfFile * PageBytes;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-unreadable-").FullName;
    private int _appended;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(true), InlineData(false)]
    public async Task No_page_that_the_checkpoint_covers_prevents_a_start(bool stoppedCleanly)
    {
        // Each batch takes a page. In the end there are free files, and one that was used before and is covered in part.
        await using (var store = Open(OsFiles.Instance))
        {
            await store.CreateAsync(Orders, "orders", LogConfig.Default);
            Append(store, 3 * PagesOfFile);
            store.CheckpointOnce();
            Append(store, 5);
            store.CheckpointOnce();
            Append(store, 4);
            if (stoppedCleanly)
            {
                await store.CloseCleanlyAsync(CancellationToken.None);
            }
        }

        var needed = Pages().Where(page => !stoppedCleanly && (page.Sequence > _appended - 4 || (page.Sequence == 0 && page.Before == _appended))).ToList();
        // The last batches, and the page where the next would be.
        Assert.Equal(stoppedCleanly ? 0 : 5, needed.Count);
        foreach (var page in Pages())
        {
            var copy = Copy();
            var files = new UnreadablePage(Path.Combine(copy, "journal", page.File), page.Position);
            if (needed.Contains(page))
            {
                var damage = Assert.Throws<JournalDamagedException>(() => Open(files, copy));
                Assert.Equal((files.Path, page.Position), (damage.FilePath, damage.Position));
                if (page.Sequence == 0 || page.Sequence == _appended)
                {
                    // Nothing follows that would prove a loss. The message names a way to give up what may be there.
                    Assert.Contains($"dd if=/dev/zero of='{files.Path}' bs=4096 seek={page.Position / PageBytes} count=1 conv=notrunc", damage.Message, StringComparison.Ordinal);
                    await GiveUpAsync(files.Path, page.Position);
                    await using var store = Open(OsFiles.Instance, copy);
                    Assert.Equal(page.Sequence == 0 ? _appended : page.Sequence - 1, store.Find(Orders)!.EndOffset.Value);
                }
            }
            else
            {
                await using var store = Open(files, copy);
                Assert.Equal(Enumerable.Range(0, _appended).Select(i => (long)i), store.Find(Orders)!.ReadAll(Offset.Zero).Select(b => b.Header.BaseTimestamp));
                Assert.Null(store.Find(Orders)!.FenceReason);
            }

            Directory.Delete(copy, recursive: true);
        }
    }

    [Fact]
    public async Task A_batch_that_may_be_all_that_a_file_has_is_not_given_up_silently()
    {
        await using (var store = Open(OsFiles.Instance))
        {
            await store.CreateAsync(Orders, "orders", LogConfig.Default);
            Append(store, 3 * PagesOfFile);
            store.CheckpointOnce();
            // They fill the file that is in use, and one more has the first page of the next.
            while (Pages().Count(page => page.Position == 0 && page.Sequence == _appended) == 0)
            {
                Append(store, 1);
            }
        }

        var last = Pages().Single(page => page.Sequence == _appended);
        var files = new UnreadablePage(Path.Combine(_folder, "journal", last.File), 0);
        Assert.Equal(files.Path, Assert.Throws<JournalDamagedException>(() => Open(files)).FilePath);
    }

    // A file is begun in the middle of a flush, so its first page may hold the rest of one whose beginning is in the file before.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_that_begins_in_the_middle_of_a_flush_is_not_skipped_for_its_first_page(bool isUnreadable)
    {
        await using (var store = Open(OsFiles.Instance))
        {
            await store.CreateAsync(Orders, "orders", LogConfig.Default);
            // Seven batches take six pages, so the third flush needs a second file.
            for (var flush = 0; flush < 5; flush++)
            {
                for (var i = 0; i < 7; i++)
                {
                    Assert.Equal(LogFault.None, store.Find(Orders)!.Append(TestBatches.Batch(1, valueBytes: 3000, timestampMs: _appended++), new LeaderEpoch(1)).Fault);
                }

                Assert.True(store.FlushOnce());
            }
        }

        var path = Path.Combine(_folder, "journal", Pages().Last(page => page.Sequence > 0).File);
        JournalRecord.TryRead(await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken), out var first);
        Assert.Equal(3, first.Round);
        if (!isUnreadable)
        {
            await using var file = File.OpenWrite(path);
            file.Write(Enumerable.Repeat((byte)0x55, PageBytes).ToArray());
        }

        Assert.Throws<JournalDamagedException>(() => Open(isUnreadable ? new UnreadablePage(path, 0) : OsFiles.Instance));
    }

    // The pages of all files, with the number of the record that begins there; 0 when it is no record of this life. Before is the number of the record in the page before.
    private List<(string File, long Position, long Sequence, long Before)> Pages()
    {
        var pages = new List<(string, long, long, long)>();
        foreach (var path in Directory.GetFiles(Path.Combine(_folder, "journal")).Order(StringComparer.Ordinal))
        {
            var bytes = File.ReadAllBytes(path);
            JournalRecord.TryRead(bytes, out var first);
            var before = 0L;
            for (var position = 0; position < bytes.Length; position += PageBytes)
            {
                var sequence = JournalRecord.TryRead(bytes.AsSpan(position), out var record) && record.Generation == first.Generation ? record.Sequence : 0;
                pages.Add((Path.GetFileName(path), position, sequence, before));
                before = sequence;
            }
        }

        return pages;
    }

    private static async Task GiveUpAsync(string path, long position)
    {
        await using var file = File.OpenWrite(path);
        file.Position = position;
        file.Write(new byte[PageBytes]);
    }

    private string Copy()
    {
        var copy = Path.Combine(_folder, "copy");
        foreach (var path in Directory.GetFiles(_folder, "*", SearchOption.AllDirectories))
        {
            var to = Path.Combine(copy, Path.GetRelativePath(_folder, path));
            Directory.CreateDirectory(Path.GetDirectoryName(to)!);
            File.Copy(path, to);
        }

        return copy;
    }

    private void Append(LogStore store, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            Assert.Equal(LogFault.None, store.Find(Orders)!.Append(TestBatches.Batch(1, timestampMs: _appended++), new LeaderEpoch(1)).Fault);
            Assert.True(store.FlushOnce());
        }
    }

    private LogStore Open(IFiles files, string? folder = null) => LogStore.Open(
        files, new LogStoreOptions { DataDir = folder ?? _folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = FileBytes, JournalBytes = 8 * FileBytes }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);

    private sealed class UnreadablePage(string path, long position) : ForwardedFiles
    {
        public string Path => path;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            return path == Path ? new UnreadableFile(file, position) : file;
        }

        private sealed class UnreadableFile(IFile file, long position) : ForwardedFile(file)
        {
            public override int Read(Span<byte> destination, long from)
                => from < position + PageBytes && position < from + destination.Length ? throw new IOException("Input/output error") : base.Read(destination, from);
        }
    }
}
