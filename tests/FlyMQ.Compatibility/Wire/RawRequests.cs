using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Wire;

/// <summary>Requests for topics, configurations and groups, which a test sends over a <see cref="RawConnection"/>.</summary>
internal static class RawRequests
{
    public const sbyte TopicResource = 2, BrokerResource = 4, GroupResource = 32;
    private const short Produce = 0, FindCoordinator = 10, CreateTopics = 19;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <returns>The answer, from its error on.</returns>
    public static async Task<FrameReader> CreateAsync(RawConnection client, string topic, int partitions, params (string Key, string Value)[] configs)
    {
        await client.SendAsync(
            Frames.Header(CreateTopics, 2, 1).Int32(1).String(topic).Int32(partitions).Int16(1).Int32(0)
                .Int32(configs.Length).Each(configs.Length, (frame, i) => frame.String(configs[i].Key).String(configs[i].Value)).Int32(120_000).Int8(0).ToFrame(),
            Cancel);
        // After correlation id, pause and topic.
        return new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4).SkipString();
    }

    /// <summary>The beginning of a produce of version 7, the first that allows zstd. Index, size and batch of each partition have to follow.</summary>
    public static FrameWriter ProduceTo(string topic, int partitions) => Frames.Header(Produce, 7, 1).String(null).Int16(Frames.AcksAll).Int32(120_000).Int32(1).String(topic).Int32(partitions);

    /// <returns>Kafka's error code, as clients of version 3 get it.</returns>
    public static async Task<short> ProduceAsync(RawConnection client, string topic, byte[] batch)
    {
        await client.SendAsync(Frames.ProduceTo(1, topic, 0, Frames.AcksAll, batch), Cancel);
        return FirstErrorOfProduce(await client.ReceiveAsync(Cancel));
    }

    // It comes after correlation id, topic and partition.
    public static short FirstErrorOfProduce(byte[] answer) => new FrameReader(answer).Skip(4 + 4).SkipString().Skip(4 + 4).Int16();

    public static async Task SetAsync(RawConnection client, sbyte type, string resource, string key, string value)
    {
        const sbyte set = 0;
        await client.SendAsync(Frames.Header(Frames.IncrementalAlterConfigs, 0, 1).Int32(1).Int8(type).String(resource).Int32(1).String(key).Int8(set).String(value).Int8(0).ToFrame(), Cancel);
        // After correlation id, pause and count.
        Assert.Equal(0, new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4).Int16());
    }

    /// <summary>Repeats a commit until its last partition is accepted.</summary>
    public static Task<byte[]> CommitAsync(RawConnection client, string group, byte[] commit) => UntilAcceptedAsync(client, group, commit, answer => answer is [.., 0, 0]);

    /// <returns>The answer, after its correlation id and its error.</returns>
    public static async Task<FrameReader> AskGroupAsync(RawConnection client, string group, byte[] request) =>
        new FrameReader(await UntilAcceptedAsync(client, group, request, answer => answer is [_, _, _, _, 0, 0, ..])).Skip(4 + 2);

    /// <summary>Repeats a request until the group's coordinator is there and accepts it.</summary>
    public static async Task<byte[]> UntilAcceptedAsync(RawConnection client, string group, byte[] request, Func<byte[], bool> isAccepted)
    {
        byte[] answer = [];
        await Until.TrueAsync($"an answer for the group {group}", async () =>
        {
            // The first of these creates the topic of the offsets.
            await client.SendAsync(Frames.Header(FindCoordinator, 0, 1).String(group).ToFrame(), Cancel);
            await client.ReceiveAsync(Cancel);
            await client.SendAsync(request, Cancel);
            return isAccepted(answer = await client.ReceiveAsync(Cancel));
        });
        return answer;
    }
}
