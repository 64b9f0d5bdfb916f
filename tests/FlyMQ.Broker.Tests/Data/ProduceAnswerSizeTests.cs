using System.Buffers;
using FlyMQ.Broker.Producing;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

public sealed class ProduceAnswerSizeTests
{
    [Fact]
    public void An_answer_is_estimated_by_its_names_and_partitions_in_every_version()
    {
        var request = Produce("orders", new byte[300]);
        request.TopicData.Add(new() { Name = "bills", PartitionData = [new() { Index = 1, Records = null }, new() { Index = 2, Records = new ReadOnlySequence<byte>(new byte[5]) }] });
        for (short version = 0; version <= 13; version++)
        {
            if (version == 13)
            {
                // It has topic ids instead.
                request.TopicData.ForEach(t => t.Name = "");
            }

            var names = 2 * request.TopicData.Sum(t => t.Name.Length);
            var body = Encoded(request, version);
            var reader = new WireReader(body);
            Assert.Equal((5 * 200) + names, ProduceAnswerSize.Estimate(ref reader, version, long.MaxValue));
            Assert.Equal(0, reader.Remaining);

            // What has arrived counts, wherever it breaks off.
            var before = 0L;
            for (var length = 0; length <= body.Length; length++)
            {
                reader = new WireReader(body.AsMemory(0, length));
                var estimate = ProduceAnswerSize.Estimate(ref reader, version, long.MaxValue);
                Assert.InRange(estimate, before, (5 * 200) + names);
                before = estimate;
            }
        }
    }

    [Fact]
    public void An_estimate_ends_above_its_bound()
    {
        var request = Produce("orders", []);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 10_000)];
        var reader = new WireReader(Encoded(request, 12));
        Assert.InRange(ProduceAnswerSize.Estimate(ref reader, 12, 1000), 1000, 1500);
    }

    // A partition without records may have ten thousand tagged fields, which the answer does not repeat.
    [Fact]
    public void An_estimate_ends_early_in_a_request_of_tagged_fields()
    {
        const int partitions = 1000, tags = 10_000, max = 256 << 10;
        var body = new ArrayBufferWriter<byte>();
        var writer = new WireWriter(body);
        writer.WriteUnsignedVarint(0);
        writer.WriteInt16(-1);
        writer.WriteInt32(1000);
        writer.WriteUnsignedVarint(2);
        writer.WriteUnsignedVarint(1);
        writer.WriteUnsignedVarint(partitions + 1);
        for (var i = 0; i < partitions; i++)
        {
            writer.WriteInt32(i);
            writer.WriteUnsignedVarint(0);
            writer.WriteUnsignedVarint(tags);
            for (var tag = 0u; tag < tags; tag++)
            {
                writer.WriteUnsignedVarint(tag);
                writer.WriteUnsignedVarint(0);
            }
        }

        writer.Flush();
        var reader = new WireReader(body.WrittenMemory);
        Assert.InRange(ProduceAnswerSize.Estimate(ref reader, 9, max), max, 2 * max);
        Assert.InRange(body.WrittenCount - reader.Remaining, 1, 5000);
    }

    internal static byte[] Encoded(ProduceRequest request, short version)
    {
        var body = new ArrayBufferWriter<byte>();
        var writer = new WireWriter(body);
        request.Write(ref writer, version);
        writer.Flush();
        return body.WrittenSpan.ToArray();
    }
}
