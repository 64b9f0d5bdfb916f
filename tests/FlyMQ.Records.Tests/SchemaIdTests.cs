using System.Buffers;
using FlyMQ.TestKit.Bytes;

namespace FlyMQ.Records.Tests;

public sealed class SchemaIdTests
{
    private static readonly Guid Some = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff");

    private static readonly byte[]?[] Parts =
    [
        null,
        [],
        [0, 0, 0, 0],
        [0, 0, 0, 0, 0, 9],
        [0, 0, 0, 1, 2],
        [0, 0, 0, 0, 7, .. new byte[70_000]],
        [1, .. Some.ToByteArray(bigEndian: true)],
        [1, .. Some.ToByteArray(bigEndian: true), 2, 2],
        [1, 2, 3, 4, 5, 6],
    ];

    private static readonly string[] Names =
    [
        "__key_schema_id",
        "__value_schema_id",
        "__value_schema_id2",
        "",
        "other",
    ];

    [Fact]
    public void The_last_header_with_a_value_comes_before_the_prefix()
    {
        using var builder = new RecordBatchBuilder();
        RecordHeader[] headers = [new(Names[1], Parts[4]), new(Names[1], Parts[7]), new(Names[1], null)];
        var batch = builder.Append(1, [0, 0, 0, 1, 2, 3], Parts[4], headers).Build();
        RecordBatchHeader.TryRead(batch, out var header);
        var records = new RecordReader(header, batch.AsSpan(RecordBatchHeader.Size));
        records.MoveNext();

        var key = EncodedValue.Of(records.Current, isKey: true);
        var value = EncodedValue.Of(records.Current, isKey: false);

        Assert.Equal(("258", "03"), ($"{key.Id}", Convert.ToHexString(key.Payload)));
        Assert.Equal(
            ($"{Some}", "0000000102", "0202"),
            ($"{value.Id}", Convert.ToHexString(value.Payload), Convert.ToHexString(value.RestOfHeader))
        );
        Assert.Equal([Parts[4], Parts[6]], [key.Id.ToBytes(), value.Id.ToBytes()]);
    }

    [Theory]
    [InlineData(CompressionType.None, 1)]
    [InlineData(CompressionType.None, 50)]
    [InlineData(CompressionType.None, int.MaxValue)]
    [InlineData(CompressionType.Lz4, 4096)]
    [InlineData(CompressionType.Zstd, int.MaxValue)]
    public void A_walker_finds_the_ids_that_a_reader_of_whole_records_finds(CompressionType codec, int pieceBytes)
    {
        var random = new Random(pieceBytes);
        byte[]? Part() =>
            Parts[random.Next(Parts.Length)] is var part && pieceBytes == 1 ? part?.Take(30).ToArray() : part;
        using var builder = new RecordBatchBuilder { Compression = codec };
        for (var i = 0; i < 200; i++)
        {
            var headers = Enumerable
                .Range(0, random.Next(4))
                .Select(_ => new RecordHeader(
                    Names[random.Next(Names.Length)],
                    Part() is { } bytes ? bytes : (ReadOnlyMemory<byte>?)null
                ));
            builder.Append(1, Part(), Part(), [.. headers]);
        }

        var batch = builder.Build();
        RecordBatchHeader.TryRead(batch, out var header);
        using var opened = OpenedBatch.Open(batch, header, 1 << 26);
        var ids = new SchemaIdReader();
        var pieces = pieceBytes == int.MaxValue ? new ReadOnlySequence<byte>(batch) : Pieces.Of(batch, pieceBytes);
        using var walker = new RecordWalker(pieces, header, 1 << 26) { Ids = ids };

        foreach (var record in opened.Records)
        {
            Assert.True(walker.MoveNext());
            Assert.Equal(
                (EncodedValue.Of(record, isKey: true).Id, EncodedValue.Of(record, isKey: false).Id),
                (ids.Key, ids.Value)
            );
        }

        Assert.Equal((false, RecordBatchFault.None), (walker.MoveNext(), walker.Fault));
    }
}
