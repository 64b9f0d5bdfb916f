using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>
/// A client sends a value that has a header of the journal's own wherever a page begins. The journal stores values as they come, and later uses the file again without clearing it. If the process is
/// killed then, the headers lie behind the last record. The next start must not take them for records.
/// </summary>
public sealed class ForgedRecordsTests : IDisposable
{
    private const int PageBytes = 4096, FileBytes = 16 * PageBytes, ValueBytes = FileBytes - 1000;
    // Two large records fill the two files, and a small one begins the first file anew.
    private const int Records = 3;
    private const long NextSequence = Records + 1, LaterSequence = 1_000_000;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-forged-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(NextSequence), InlineData(LaterSequence)]
    public async Task Forged_truncation_in_a_value_neither_cuts_a_log_nor_prevents_a_start(long sequence)
    {
        // The client has a broker of its own, and sees there how the journal counts.
        var own = Path.Combine(_folder, "own");
        await FillAndReuseAsync(own, Forged(generation: 1, sequence));
        var generation = GenerationOf(own);

        var data = Path.Combine(_folder, "data");
        await FillAndReuseAsync(data, Forged(generation, sequence));
        await using var store = Open(data);
        Assert.Equal(Records, store.Find(Orders)!.ReadAll(Offset.Zero).Count);
    }

    [Fact]
    public async Task Forged_record_does_not_prevent_a_start_when_the_first_page_of_a_file_is_torn()
    {
        await FillAndReuseAsync(_folder, Forged(long.MaxValue - 1, sequence: long.MaxValue - 1));
        // The process was killed while it wrote the last record, which nobody was told of.
        await using (var file = File.OpenWrite(FirstFile(_folder)))
        {
            file.Position = JournalRecord.HeaderSize / 2;
            file.Write(new byte[PageBytes / 2]);
        }

        for (var start = 0; start < 3; start++)
        {
            await using var store = Open(_folder);
            Assert.Equal(Records - 1 + start, store.Find(Orders)!.ReadAll(Offset.Zero).Count);
            Append(store, TestBatches.Batch(1));
        }
    }

    private static async Task FillAndReuseAsync(string folder, byte[] header)
    {
        await using var store = Open(folder);
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, BatchWith(header));
        Append(store, BatchWith(header));
        store.CheckpointOnce();
        Append(store, TestBatches.Batch(1));
        Assert.Equal(2, Directory.GetFiles(Path.Combine(folder, "journal")).Length);
        Assert.Equal(header, File.ReadAllBytes(FirstFile(folder)).AsSpan(PageBytes, header.Length));
    }

    private static void Append(LogStore store, byte[] batch)
    {
        Assert.Equal(LogFault.None, store.Find(Orders)!.Append(batch, Epoch).Fault);
        Assert.True(store.FlushOnce());
    }

    private static byte[] Forged(long generation, long sequence)
    {
        var header = new byte[JournalRecord.HeaderSize];
        JournalRecord.Write(header, JournalRecordKind.Truncate, isFlushed: true, followsGap: false, payloadLength: 0, generation, sequence, round: sequence, Orders, Epoch, offsetOrTime: 0);
        return header;
    }

    // The batch begins a journal file, after a header.
    private static byte[] BatchWith(byte[] header)
    {
        var value = new byte[ValueBytes];
        value.AsSpan().Fill((byte)'x');
        var valueStart = JournalRecord.HeaderSize + Build(value).AsSpan().IndexOf(value);
        for (var page = PageBytes; page + header.Length <= valueStart + value.Length; page += PageBytes)
        {
            header.CopyTo(value, page - valueStart);
        }

        return Build(value);
    }

    private static byte[] Build(byte[] value)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, null, value);
        return builder.Build().ToArray();
    }

    private static string FirstFile(string folder) => Path.Combine(folder, "journal", JournalReader.NameOf(1));

    private static long GenerationOf(string folder)
    {
        Assert.True(JournalRecord.TryRead(File.ReadAllBytes(FirstFile(folder)), out var first));
        Assert.Equal(Records, first.Sequence);
        return first.Generation;
    }

    private static LogStore Open(string folder) => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = FileBytes }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
