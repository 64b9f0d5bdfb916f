using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Tests.Layouts;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Protocol.Tests.Messages;

/// <summary>Broken bytes end in one exception, and cost no more memory than a multiple of what was sent.</summary>
public sealed class MalformedFramesTests
{
    // A struct on the wire may take few bytes and an object takes dozens: the factor is what a frame can be blown up by, not by what it claims.
    private const int BytesPerByte = 100, BytesAtLeast = 64 * 1024;

    public static TheoryData<string> Names => MessageCodec.Names;

    [Theory, MemberData(nameof(Names))]
    [Trait("scaled", "simulation")]
    public void A_mutated_message_is_read_or_refused(string name)
    {
        var codec = MessageCodec.All[name];
        var refused = 0;
        foreach (var version in codec.Layout.Versions)
        {
            for (var seed = 0; seed < TestSize.Of(15, 60); seed++)
            {
                var random = new Random(seed);
                var valid = new LayoutEncoder(codec.Layout, version) { UnknownTags = random }
                    .Encode(new RandomMessages(random, version).Fill(codec.New(), codec.Layout.Fields));
                var mutated = Mutate(valid, random);
                var frame = random.Next(2) == 0 ? new ReadOnlySequence<byte>(mutated) : Segments.Split(mutated, random);
                var before = GC.GetAllocatedBytesForCurrentThread();
                try
                {
                    codec.Read(frame, version);
                }
                catch (MalformedMessageException)
                {
                    refused++;
                }
                catch (Exception e)
                {
                    Assert.Fail($"{name} v{version}, seed {seed}: {e}");
                }

                var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
                Assert.True(
                    allocated <= BytesAtLeast + ((long)mutated.Length * BytesPerByte),
                    $"{name} v{version}, seed {seed}: {mutated.Length} bytes made {allocated} bytes");
            }
        }

        Assert.True(refused > 0, "no mutation was noticed");
    }

    [Theory, MemberData(nameof(Names))]
    public void A_message_cut_short_or_with_bytes_after_it_is_refused(string name)
    {
        var codec = MessageCodec.All[name];
        foreach (var version in codec.Layout.Versions)
        {
            var random = new Random(version);
            var valid = new LayoutEncoder(codec.Layout, version).Encode(new RandomMessages(random, version).Fill(codec.New(), codec.Layout.Fields));
            for (var length = 0; length < valid.Length; length += 1 + (valid.Length / 50))
            {
                Assert.Throws<MalformedMessageException>(() => codec.Read(valid[..length], version));
            }

            Assert.Throws<MalformedMessageException>(() => codec.Read([.. valid, 0], version));
        }
    }

    [Fact]
    public void A_claimed_count_allocates_nothing()
    {
        var claims = new byte[100];
        BinaryPrimitives.WriteInt32BigEndian(claims, int.MaxValue);
        Read(claims, 1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var e = Read(claims, 1);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal("MetadataRequest.Topics", e.Field);
        Assert.Contains("2147483647", e.Message, StringComparison.Ordinal);
        Assert.True(allocated < 16 * 1024, $"{allocated} bytes");

        static MalformedMessageException Read(byte[] frame, short version) => Assert.Throws<MalformedMessageException>(() =>
        {
            var reader = new WireReader(frame);
            MetadataRequest.Read(ref reader, version);
        });
    }

    // Kafka's bounds: objects cost far more memory than the bytes that they are made from.
    [Fact]
    public void An_array_of_more_than_a_million_elements_is_refused_before_it_is_made()
    {
        var frame = new byte[(WireReader.MaxElements + 1) * 5];
        BinaryPrimitives.WriteInt32BigEndian(frame, WireReader.MaxElements + 1);
        var before = GC.GetAllocatedBytesForCurrentThread();

        var e = Assert.Throws<MalformedMessageException>(() =>
        {
            var reader = new WireReader(frame);
            MetadataRequest.Read(ref reader, 1);
        });

        Assert.Equal("MetadataRequest.Topics: a count of 1000001; accepted: 0 to 1000000", e.Message);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 * 1024);
    }

    [Fact]
    public void Arrays_of_a_request_have_a_bound_together_and_those_of_the_brokers_own_records_have_none()
    {
        const int groups = 4, topics = 300_000;
        var request = new OffsetFetchRequest();
        for (var i = 0; i < groups; i++)
        {
            request.Groups.Add(new() { GroupId = $"{i}", Topics = [.. Enumerable.Repeat(new OffsetFetchRequest.OffsetFetchRequestTopics(), topics)] });
        }

        var frame = new ReadOnlySequence<byte>(MessageCodec.Write(request, 8));
        var own = new WireReader(frame);
        Assert.Equal([topics, topics, topics, topics], OffsetFetchRequest.Read(ref own, 8).Groups.Select(g => g.Topics!.Count));
        var e = Assert.Throws<MalformedMessageException>(() =>
        {
            var ofClient = new WireReader(frame, maxElements: WireReader.MaxElementsOfRequest);
            OffsetFetchRequest.Read(ref ofClient, 8);
        });
        Assert.Equal("OffsetFetchRequestTopics.PartitionIndexes: too many elements in all arrays of the message together; accepted: up to 1010000", e.Message);
    }

    [Theory]
    [InlineData(32_767, 1, 100, true), InlineData(32_767, 1, 8_000, false), InlineData(32_767, 200, 1, true), InlineData(32_767, 200, 2, false)]
    [InlineData(249, 1, 100_000, true), InlineData(256, 1, 100_000, false)]
    public void A_request_may_have_only_a_few_partitions_for_a_name_that_no_topic_has(int nameLength, int topics, int partitions, bool accepted)
    {
        var topic = new OffsetFetchRequest.OffsetFetchRequestTopics { Name = new string('n', nameLength), PartitionIndexes = [.. Enumerable.Range(0, partitions)] };
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = "g", Topics = [.. Enumerable.Repeat(topic, topics)] }] };
        var frame = new ReadOnlySequence<byte>(MessageCodec.Write(request, 8));
        var own = new WireReader(frame);
        Assert.Equal(topic.PartitionIndexes, OffsetFetchRequest.Read(ref own, 8).Groups[0].Topics![^1].PartitionIndexes);
        var refusal = Record.Exception(() =>
        {
            var ofClient = new WireReader(frame, maxElements: WireReader.MaxElementsOfRequest);
            OffsetFetchRequest.Read(ref ofClient, 8);
        });
        Assert.Equal(
            accepted ? null : $"OffsetFetchRequestTopics.PartitionIndexes: a count of {partitions} for a name of {nameLength} bytes; accepted: names of up to 255 bytes, or few elements", refusal?.Message);
    }

    [Fact]
    public void Long_metadata_of_an_offset_is_not_the_name_of_the_next_topic()
    {
        var request = new OffsetCommitRequest
        {
            Topics = [new() { Partitions = [new() { CommittedMetadata = new string('m', 4096) }] }, new() { Partitions = [.. Enumerable.Range(0, 2000).Select(p => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = p })] }],
        };
        var reader = new WireReader(new ReadOnlySequence<byte>(MessageCodec.Write(request, 10)), maxElements: WireReader.MaxElementsOfRequest);
        Assert.Equal(1999, OffsetCommitRequest.Read(ref reader, 10).Topics[1].Partitions[^1].PartitionIndex);
    }

    [Fact]
    public void More_than_ten_thousand_tagged_fields_are_refused()
    {
        Assert.Throws<MalformedMessageException>(() =>
        {
            // 10,001 as a varint.
            var reader = new WireReader(new byte[] { 0x91, 0x4e }.Concat(new byte[40_000]).ToArray());
            reader.SkipTags();
        });
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_string_is_as_long_as_the_oldest_form_can_say_in_every_form(bool compact)
    {
        var longest = new string('x', WireSize.MaxString);
        var output = new ArrayBufferWriter<byte>();
        var writer = new WireWriter(output);
        writer.WriteString(longest, compact);
        writer.Flush();
        Assert.Equal(longest, new WireReader(output.WrittenMemory).ReadString(compact));

        Assert.Throws<ArgumentException>(() => new WireWriter(new ArrayBufferWriter<byte>()).WriteString(longest + "x", compact));
        // 32,768 and one more as a varint.
        Assert.Throws<MalformedMessageException>(() => new WireReader(new byte[] { 0x81, 0x80, 0x02 }.Concat(new byte[40_000]).ToArray()).ReadString(compact: true));
    }

    [Fact]
    public void The_text_names_the_field_and_the_reason()
    {
        var request = new ProduceRequest { TopicData = { new() { Name = new string('x', short.MaxValue) } } };
        var frame = MessageCodec.Write(request, 3);
        frame[^6] = 0xff;

        var e = Assert.Throws<MalformedMessageException>(() =>
        {
            var reader = new WireReader(frame);
            ProduceRequest.Read(ref reader, 3);
        });

        Assert.Equal("TopicProduceData.Name: text that is not UTF-8, and would have more than 32767 bytes if it were", e.Message);
    }

    private static byte[] Mutate(byte[] valid, Random random)
    {
        var bytes = valid.ToList();
        for (var changes = random.Next(1, 4); changes > 0 && bytes.Count > 0; changes--)
        {
            var at = random.Next(bytes.Count);
            switch (random.Next(6))
            {
                case 0:
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    break;
                case 1:
                    bytes[at] = 0xff;
                    break;
                case 2:
                    bytes.RemoveRange(at, random.Next(bytes.Count - at));
                    break;
                case 3:
                    bytes.Insert(at, (byte)random.Next(256));
                    break;
                case 4:
                    // A length or count, as large or as negative as it gets.
                    var extreme = new byte[4];
                    BinaryPrimitives.WriteInt32BigEndian(extreme, random.Next(3) switch { 0 => int.MaxValue, 1 => int.MinValue, _ => random.Next(100_000) });
                    bytes.RemoveRange(at, Math.Min(4, bytes.Count - at));
                    bytes.InsertRange(at, extreme);
                    break;
                default:
                    bytes.InsertRange(at, [0xff, 0xff, 0xff, 0xff, (byte)random.Next(256)]);
                    break;
            }
        }

        return [.. bytes];
    }
}
