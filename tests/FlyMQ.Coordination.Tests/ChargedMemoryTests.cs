using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Tests;

/// <summary>A limit protects the heap only if the charges are true. These tests measure the heap, so no other test runs beside them.</summary>
[CollectionDefinition(nameof(ChargedMemoryTests), DisableParallelization = true)]
[Collection(nameof(ChargedMemoryTests))]
public sealed class ChargedMemoryTests
{
    private const int Groups = 20_000;

    /// <summary>The broker's metrics know each group too, but are not part of this test.</summary>
    private const int BytesOfMetrics = 200;

    [Fact]
    public void A_group_with_one_offset_takes_no_more_than_it_is_charged() => AssertCharged(id => [Offset(id)]);

    [Fact]
    public void A_group_with_one_member_takes_no_more_than_it_is_charged() => AssertCharged(id => [WithMember(id)]);

    [Fact]
    public void A_group_whose_member_has_left_takes_no_more_than_it_is_charged() =>
        AssertCharged(id => [WithMember(id), new GroupRecord(id, new GroupMetadataValue { ProtocolType = new string('p', 255), Generation = 1 }), Offset(id)]);

    [Fact]
    public void Offsets_of_many_topics_take_no_more_than_they_are_charged() =>
        AssertCharged(id => [.. Enumerable.Range(0, 5).Select(topic => Offset(id) with { Topic = $"{id}-{topic}".PadRight(249, 't') })]);

    [Fact]
    public void A_member_that_the_log_names_twice_takes_no_more_than_it_is_charged() => AssertCharged(id => [WithLargeMember(id), WithLargeMember(id)]);

    private static GroupRecord WithLargeMember(string group) => new(group, new GroupMetadataValue
    {
        ProtocolType = "p",
        Protocol = "r",
        Members = [new() { MemberId = new string('m', 500), GroupInstanceId = new string('i', 500), ClientId = new string('c', 500), Subscription = new byte[1000] }],
    });

    private static void AssertCharged(Func<string, CoordinatorRecord[]> recordsOf)
    {
        var context = new Scene().Context;
        var memory = new GroupMemory(long.MaxValue);
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, memory, offsetMemory: memory, assignmentMemory: memory);
        var before = GC.GetTotalMemory(forceFullCollection: true);

        for (var i = 0; i < Groups; i++)
        {
            Array.ForEach(recordsOf($"g{i}"), record => shard.Load(record, context));
        }

        shard.Loaded(context);
        shard.NextDeadlineMs();

        var taken = (GC.GetTotalMemory(forceFullCollection: true) - before) / Groups;
        Assert.InRange(taken + BytesOfMetrics, BytesOfMetrics, memory.Used / Groups);
        Assert.Equal(Groups, shard.Entries.Count);
    }

    private static OffsetRecord Offset(string group) => new(group, "t", 0, new OffsetCommitValue());

    private static GroupRecord WithMember(string group) =>
        new(group, new GroupMetadataValue { ProtocolType = "p", Protocol = "r", Members = [new() { MemberId = "m", GroupInstanceId = "static" }] });
}
