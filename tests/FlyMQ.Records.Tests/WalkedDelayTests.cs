using System.Text;
using FlyMQ.TestKit.Bytes;

namespace FlyMQ.Records.Tests;

/// <summary>The times that a <see cref="RecordWalker"/> finds in the header <see cref="DeliverAt"/>.</summary>
public sealed class WalkedDelayTests
{
    private const long Time = 1_900_000_000_000;

    private static readonly (RecordHeader[] Headers, long AtMs)[] Cases =
    [
        ([Header($"{Time}")], Time),
        ([], 0),
        ([Header("soon"), Header("1", "other"), Header("2030-03-17T17:46:40Z")], Time),
        ([Header("soon", "flymq-deliver-by"), Header("soon", "flymq-deliver-at2")], 0),
        ([Header($"{Time}".PadRight(DeliverAt.LongestText))], Time),
        ([Header($"{Time}".PadRight(DeliverAt.LongestText + 9))], DeliverAt.Unreadable),
        ([Header($"{Time}"), new("flymq-deliver-at", null)], DeliverAt.Unreadable),
        ([], 0),
    ];

    [Theory]
    [InlineData(CompressionType.None, false)]
    [InlineData(CompressionType.None, true)]
    [InlineData(CompressionType.Lz4, false)]
    public void They_are_the_same_wherever_the_batch_is_cut(CompressionType codec, bool readsIds)
    {
        var batch = BatchOf(Cases.Select(one => one.Headers), codec);
        for (var pieceSize = 1; pieceSize <= batch.Length; pieceSize++)
        {
            var times = new long[Cases.Length];
            Walk(batch, pieceSize, times, readsIds ? new SchemaIdReader() : null);
            Assert.Equal(Cases.Select(one => one.AtMs), times);
        }
    }

    [Fact]
    public void Reading_them_allocates_nothing()
    {
        var batch = BatchOf(Cases.Select(one => one.Headers), CompressionType.None);
        var times = new long[Cases.Length];
        Walk(batch, batch.Length, times, ids: null);
        var before = Allocated.Bytes;

        Walk(batch, batch.Length, times, ids: null);

        Assert.Equal(before, Allocated.Bytes);
    }

    private static RecordHeader Header(string value, string name = "flymq-deliver-at") =>
        new(name, Encoding.UTF8.GetBytes(value));

    private static byte[] BatchOf(IEnumerable<RecordHeader[]> records, CompressionType codec)
    {
        using var builder = new RecordBatchBuilder { Compression = codec };
        foreach (var headers in records)
        {
            builder.Append(0, null, "job"u8.ToArray(), [.. headers]);
        }

        return builder.Build();
    }

    private static void Walk(byte[] batch, int pieceSize, long[] times, SchemaIdReader? ids)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        using var walker = new RecordWalker(Pieces.Of(batch, pieceSize), header, long.MaxValue)
        {
            ReadsDelays = true,
            Ids = ids,
        };
        while (walker.MoveNext())
        {
            times[walker.Index] = walker.DeliverAtMs;
        }

        if (walker.Fault != RecordBatchFault.None)
        {
            Assert.Fail($"{walker.Fault} with pieces of {pieceSize} bytes");
        }
    }
}
