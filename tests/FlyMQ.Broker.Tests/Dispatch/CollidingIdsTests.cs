using System.Runtime.InteropServices;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Topics;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;

namespace FlyMQ.Broker.Tests.Dispatch;

/// <summary>Requests with ids that a client has chosen so that .NET's hashes of them are equal. A dictionary would compare each with all others.</summary>
public sealed class CollidingIdsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const int Ids = 300_000;

    /// <summary>Their four numbers cancel each other out.</summary>
    private static readonly Guid[] Colliding = [.. Enumerable.Range(1, Ids).Select(i => MemoryMarshal.Cast<int, Guid>([i, i, 0, 0])[0])];

    [Fact]
    public async Task Metadata_of_topics_with_such_ids_is_answered_at_once()
    {
        await using var client = await broker.ConnectAsync();
        var answer = await client.AskAsync(new MetadataRequest { Topics = [.. Colliding.Select(id => new MetadataRequest.MetadataRequestTopic { TopicId = id })] }, 12);
        Assert.Equal(Ids, answer.Topics.Count);
    }

    [Fact]
    public async Task Deletion_of_topics_with_such_ids_is_answered_at_once()
    {
        await using var client = await broker.ConnectAsync();
        var answer = await client.AskAsync(new DeleteTopicsRequest { Topics = [.. Colliding.Select(id => new DeleteTopicsRequest.DeleteTopicState { TopicId = id })] }, 6);
        Assert.Equal(Ids, answer.Responses.Count);
    }

    [Fact]
    public void Keys_of_fetch_sessions_with_such_ids_have_different_hashes()
    {
        Assert.Single(Colliding.Take(1000).Select(id => id.GetHashCode()).Distinct());
        Assert.InRange(Colliding.Take(1000).Select(id => new FetchKey(id, "", 0).GetHashCode()).Distinct().Count(), 990, 1000);
    }

    /// <summary>One fetch with such ids stopped the broker for minutes. Most of them have one hash in <see cref="HashCode"/>, whatever its seed is.</summary>
    [Fact]
    public void Topic_ids_that_collide_for_every_seed_of_xxHash_have_different_hashes()
    {
        string[] heads = ["01881c8a-0462-ccee", "01f01b91-e923-9a0c", "03796e2f-50b6-b47f", "0029e36c-6eca-7515", "01a30686-5414-795b", "0234e8f9-a79f-bb8f"];
        string[] tails = ["07ff-6700c1e41ecd", "d13d-4f009a4c4357", "2c43-3c04eae62689", "8700-30031c436718", "96ad-d3051064f35d", "cea8-9b0038d96339"];
        List<Guid> ids = [.. from head in heads from tail in tails select Guid.Parse($"{head}-{tail}")];

        Assert.InRange(ids.DistinctBy(id => new FetchKey(id, "", 0).GetHashCode()).Count(), 35, 36);
        Assert.InRange(ids.DistinctBy(id => AskedTopicComparer.Instance.GetHashCode((null, id))).Count(), 35, 36);
    }

    /// <summary>With 65,000 such producers in a partition, every start took 25 s of CPU time. The high half of an id undoes what the low half has done to the state of xxHash.</summary>
    [Fact]
    public void Producer_ids_that_collide_for_every_seed_of_xxHash_have_different_hashes()
    {
        const uint prime4 = 668_265_263, inverseOfPrime3 = 2_828_982_549;
        var ids = Enumerable.Range(0, 1000).Select(i => unchecked(((long)((uint)-i * prime4 * inverseOfPrime3) << 32) | (((uint)i << 15) * inverseOfPrime3)));

        Assert.InRange(ids.DistinctBy(SeededComparer<long>.Instance.GetHashCode).Count(), 990, 1000);
    }

    [Fact]
    public void Seeded_hashes_of_numbers_do_not_repeat_their_pattern()
    {
        // A dictionary divides by a prime that it has grown to.
        const int prime = 75_431;
        Assert.InRange(Enumerable.Range(0, 1000).Select(i => (uint)SeededComparer<int>.Instance.GetHashCode(i * prime) % prime).Distinct().Count(), 900, 1000);
        Assert.InRange(Enumerable.Range(0, 1000).Select(i => SeededComparer<long>.Instance.GetHashCode(((long)i << 32) | (uint)i)).Distinct().Count(), 990, 1000);
    }
}
