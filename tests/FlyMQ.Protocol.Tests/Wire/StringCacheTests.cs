using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Tests.Messages;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Protocol.Tests.Wire;

public sealed class StringCacheTests
{
    [Fact]
    public void A_topic_name_is_made_once_for_all_requests_of_a_connection()
    {
        var strings = new StringCache();
        var frame = MessageCodec.Write(new ProduceRequest { TopicData = { new() { Name = "orders" } } }, 9);

        var first = Read(frame, strings).TopicData[0].Name;
        var second = Read(frame, strings).TopicData[0].Name;

        Assert.Equal("orders", first);
        Assert.Same(first, second);
    }

    [Fact]
    public void Names_that_share_a_slot_replace_each_other_and_stay_right()
    {
        var strings = new StringCache(slots: 1);
        foreach (var name in new[] { "a", "b", "a", "b", new string('c', StringCache.MaxTextSize + 1), "a" })
        {
            var frame = MessageCodec.Write(new ProduceRequest { TopicData = { new() { Name = name } } }, 9);
            Assert.Equal(name, Read(frame, strings).TopicData[0].Name);
        }
    }

    [Fact]
    [Trait("scaled", "simulation")]
    public async Task Names_of_connections_that_share_the_cache_are_never_exchanged()
    {
        // One slot, so that each name replaces the others' all the time.
        var strings = new StringCache(slots: 1);
        var wrong = new ConcurrentBag<string>();
        var reads = TestSize.Of(200_000, 2_000_000);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(connection => Task.Factory.StartNew(
            () =>
            {
                var name = $"topic-{connection}";
                byte[] wire = [(byte)(name.Length + 1), .. Encoding.UTF8.GetBytes(name)];
                for (var i = 0; i < reads && wrong.IsEmpty; i++)
                {
                    if (new WireReader(wire, strings).ReadString(compact: true) is var read && read != name)
                    {
                        wrong.Add($"{name} was read as {read}");
                    }
                }
            },
            TaskCreationOptions.LongRunning)));

        Assert.Empty(wrong);
    }

    [Fact]
    public void Text_that_is_not_UTF8_is_the_same_each_time()
    {
        var strings = new StringCache();
        Assert.Equal(("\uFFFD(", "\uFFFD("), (Read(), Read()));

        string Read() => new WireReader(new byte[] { 3, 0xc3, 0x28 }, strings).ReadString(compact: true);
    }

    private static ProduceRequest Read(byte[] frame, StringCache strings)
    {
        var reader = new WireReader(new ReadOnlySequence<byte>(frame), strings);
        return Frame.ReadRequestBody<ProduceRequest, ProduceResponse>(ref reader, 9);
    }
}
