using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Mirroring;

public sealed class MirroredSharesTests
{
    private static readonly TopicIdPartition Jobs = new(Guid.AllBitsSet, 0);

    // These decisions look up no topic.
    private readonly ShardContext _context = new(0, 0, null!, 1 << 20);
    private readonly GroupCharges _charges = new(new GroupMemory(256 << 20));
    private readonly ShareGroup _group;

    public MirroredSharesTests() =>
        _group = new("g", _ => new ShareGroupOptions(), topics: null!, _ => new GroupCounters(), _charges.Account);

    private SharePosition Here => _group.Positions.Partitions[Jobs];

    [Fact]
    public void A_million_delayed_jobs_come_in_bounded_ranges_and_are_appended_once()
    {
        var random = new Random(1);
        var source = Position(
            next: 1_000_000,
            [
                .. Enumerable
                    .Range(0, 1_000_000)
                    .Chunk(SharePageValue.ColdOffsets)
                    .Select(some => Cold([.. some.Select(offset => Delayed(offset, random.Next()))])),
            ]
        );
        var ranges = RangesOf(source, readAtMs: 10);
        Assert.All(ranges, range => Assert.InRange(range.Jobs!.Length, 1, 2 * JobRanges.RangeBytes));
        Assert.Equal(ErrorCode.FencedStateEpoch, Take(ranges[1]).Error);

        ranges.ForEach(range => Apply(Take(range).Records));

        Assert.Equal(1_000_000, Here.Head!.NextOffset);
        Assert.Equal(Contents(source), Contents(Here));
        Assert.All(RangesOf(source, readAtMs: 20), range => Assert.Empty(Take(range).Records));

        static IEnumerable<string> Contents(SharePosition position) =>
            position.Pages.OrderBy(page => page.Number).Select(page => Convert.ToBase64String(page.Cold));
    }

    [Fact]
    public void No_job_is_skipped_after_any_part_of_an_append()
    {
        Apply(Take(RangesOf(Position(10, Hot(3), Cold([Delayed(7, 1)])), readAtMs: 10)[0]).Records);

        // The two jobs change their pages.
        foreach (var record in Take(RangesOf(Position(20, Hot(7), Cold([Delayed(3, 1)])), readAtMs: 20)[0]).Records)
        {
            Apply([record]);
            var listed = Here.Pages.SelectMany(page =>
                page.Runs.Select(run => run.FirstOffset).Concat(ColdRuns.Unpack(page.Cold).Select(run => run.First))
            );
            Assert.All([3L, 7L], job => Assert.True(job >= Here.Head!.NextOffset || listed.Contains(job)));
        }

        Assert.Equal(20, Here.Head!.NextOffset);
    }

    [Fact]
    public void A_held_position_only_moves_back_and_an_older_reading_does_not_undo_that()
    {
        var held = new MirroredShare("jobs", Jobs.TopicId, 0, ReadAtMs: 30, NextOffset: 50, From: 40, Start: 5);
        var older = RangesOf(Position(next: 100), readAtMs: 10)[0];
        Apply(Take(held).Records);
        Assert.Equal(5, Here.Head!.NextOffset);
        Assert.Empty(Take(held).Records);

        Apply(Take(older).Records);
        Assert.Equal(100, Here.Head!.NextOffset);
        Apply(Take(held).Records);
        Assert.Equal(40, Here.Head!.NextOffset);

        var (error, records) = Take(older);
        Assert.Equal(ErrorCode.FencedStateEpoch, error);
        Assert.Empty(records);
    }

    [Fact]
    public void A_copy_that_is_behind_or_moves_back_knows_from_where_dead_jobs_are_listed()
    {
        var source = Position(next: 100);
        source.Head!.UnlistedBelow = 7;

        Apply(Take(RangesOf(source, readAtMs: 10)[0] with { NextOffset = 60 }).Records);
        Assert.Equal((60, 7), (Here.Head!.NextOffset, Here.Head.UnlistedBelow));

        Apply(Take(new MirroredShare("jobs", Jobs.TopicId, 0, ReadAtMs: 20, NextOffset: 50, From: 40)).Records);
        Assert.Equal((40, 7), (Here.Head!.NextOffset, Here.Head.UnlistedBelow));
    }

    [Fact]
    public void Jobs_beyond_the_copy_and_outside_their_page_are_not_taken()
    {
        var below = JobRanges.Below(Cold([Delayed(3, 1) with { Count = 5 }, Delayed(9, 1)]), new(), offset: 6);
        Assert.Equal([Delayed(3, 1) with { Count = 3 }], ColdRuns.Unpack(below.Cold));
        Assert.Empty(JobRanges.Below(Hot(6), new(), offset: 6).Runs);
        Assert.True(JobRanges.IsSound(Hot(255)));
        Assert.False(JobRanges.IsSound(Hot(256)));
    }

    private static ColdRun Delayed(long offset, long dueMs) => new(offset, 1, 0, 0, IsRedriven: false, dueMs);

    private static SharePageValue Cold(List<ColdRun> runs) =>
        SharePageValue.OfCold(SharePageValue.ColdNumberOf(runs[0].First), stateEpoch: 0, maxDelayMs: -1, runs);

    private static SharePageValue Hot(long offset) => new() { Runs = [new() { FirstOffset = offset, Count = 1 }] };

    private static SharePosition Position(long next, params SharePageValue[] pages)
    {
        var position = new SharePosition { HeadRecord = new("g", Jobs, new() { NextOffset = next }) };
        Array.ForEach(pages, page => position.PageRecords[page.Number] = new("g", Jobs, page.Number, page));
        return position;
    }

    private static List<MirroredShare> RangesOf(SharePosition source, long readAtMs)
    {
        List<MirroredShare> ranges = [];
        for (var from = 0L; from < long.MaxValue; )
        {
            var jobs = JobRanges.Read(source, from);
            ranges.Add(new("jobs", Jobs.TopicId, 0, readAtMs, source.Head!.NextOffset, from, jobs));
            from = VersionPrefixed.Decode<ShareJobsValue>(jobs.AsMemory()).Until;
        }

        return ranges;
    }

    private (ErrorCode Error, List<ShareRecord> Records) Take(MirroredShare share)
    {
        var effects = new Effects();
        var commit = new MirroredShares(_group, _charges.Account, () => 7).Take([share], effects);
        return (commit.Error, [.. effects.Records.Cast<ShareRecord>()]);
    }

    private void Apply(List<ShareRecord> records) => records.ForEach(record => _group.Apply(record, _context));
}
