using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class PromotionRulesTests
{
    private readonly MirroredImage _here = new MirroredImage().WithMirrored("orders", partitions: 2);

    [Theory]
    [InlineData(9, 9, 4, "")]
    [InlineData(8, 9, 4, "Producers still write to orders at the source.")]
    [InlineData(9, 8, 4, "Partition 1 of orders is copied up to offset 8, and the source ends at 9.")]
    [InlineData(9, 10, 4, "Partition 1 of orders is copied up to offset 10, and the source ends at 9.")]
    [InlineData(9, -1, 4, "Partition 1 of orders has no leader here that answers.")]
    [InlineData(9, 9, 3, "The group billing still commits at the source.")]
    public void A_promotion_waits_for_the_source_and_the_copy(
        long endBefore,
        long copied,
        long committedBefore,
        string expected
    )
    {
        var ends = copied < 0 ? Ends() : Ends(new CopiedPartition("orders", 1, copied, copied));

        var waiting = PromotionRules.WaitingFor([_here["orders"]], At(endBefore, committedBefore), At(9, 4), ends);

        Assert.Equal(expected, string.Join(' ', waiting.Select(finding => finding.Summary)));

        static SourcePositions At(long end, long committed) =>
            new(
                new() { [("orders", 0)] = 5, [("orders", 1)] = end },
                [new("billing", false, [new("orders", 0, committed, "")])]
            );
    }

    [Fact]
    public void A_promotion_waits_for_a_leader_that_cannot_read_the_source_and_for_a_group_that_has_vanished()
    {
        var ends = new SourcePositions(new() { [("orders", 0)] = 5, [("orders", 1)] = 9 }, []);
        var before = ends with { Groups = [new("billing", false, [new("orders", 0, 4, "")])] };
        var copied = Ends(new CopiedPartition("orders", 1, 9, 9, Error: "Cannot connect."));

        Assert.Equal(
            [
                "Partition 1 of orders is copied up to offset 9, and the source ends at 9. Cannot connect.",
                "The source has just stopped listing the group billing.",
            ],
            PromotionRules.WaitingFor([_here["orders"]], before, ends, copied).Select(finding => finding.Summary)
        );
    }

    [Theory]
    [InlineData(4, "", "")]
    [InlineData(3, "Partition 1 of orders still has records that the source has deleted.", "")]
    [InlineData(5, "", "records_missing")]
    public void The_starts_are_compared_too(long here, string waitsFor, string problem)
    {
        var (copied, findings) = (Ends(new CopiedPartition("orders", 1, 9, 9, Start: here)), new Findings());

        var waiting = PromotionRules.CompareStarts([_here["orders"]], new() { [("orders", 1)] = 4 }, copied, findings);

        Assert.Equal(waitsFor, string.Concat(waiting.Select(finding => finding.Summary)));
        Assert.Equal(problem, string.Concat(findings.Problems.Select(finding => finding.Reason)));
    }

    [Fact]
    public void A_promotion_waits_for_a_leader_that_has_not_compared_its_log()
    {
        var ends = new SourcePositions(new() { [("orders", 0)] = 5, [("orders", 1)] = 9 }, []);
        var copied = Ends(new CopiedPartition("orders", 1, 9, 9, IsCompared: false));

        Assert.Equal(
            "Partition 1 of orders has not been compared with the source yet.",
            Assert.Single(PromotionRules.WaitingFor([_here["orders"]], ends, ends, copied)).Summary
        );
    }

    [Fact]
    public void A_whole_promotion_does_not_take_a_topic_that_it_has_not_checked()
    {
        var mirror = _here.Mirror;
        var grown = mirror with { TopicIds = mirror.TopicIds.Add(Guid.NewGuid()) };

        Assert.Single(PromotionRules.ChangesOf(mirror, grown, isWhole: true));
        Assert.Single(PromotionRules.ChangesOf(mirror, mirror with { Revision = 7 }, isWhole: true));
        Assert.Empty(PromotionRules.ChangesOf(mirror, grown, isWhole: false));
        Assert.Empty(PromotionRules.ChangesOf(grown, mirror, isWhole: true));
    }

    [Fact]
    public void A_forced_promotion_says_what_may_be_missing()
    {
        var (ends, warnings) = (
            Ends(new CopiedPartition("orders", 1, 20, 18, SourceEnd: 27, LagMs: 41_200)),
            new Findings()
        );

        PromotionRules.WarnOfForce([_here["orders"]], ends, copiesGroups: true, warnings);
        PromotionRules.Warn([_here["orders"]], ends, warnings);

        Assert.Equal(
            [
                "orders lacks 7 records that the source is known to have, and may lack all that it took in the last 42 s.",
                "The groups' offsets were last copied 3 s ago. Consumers repeat what they have read since, "
                    + "and write its output again, also those that commit their offsets in transactions.",
                "Partition 1 of orders has an open transaction, which is aborted.",
            ],
            warnings.Notes.Select(warning => warning.Summary)
        );
    }

    [Fact]
    public void The_lag_is_unknown_while_a_leader_is_silent_and_a_former_leader_does_not_count()
    {
        var led = new CopiedPartition("orders", 1, 20, 20, SourceEnd: 27, LagMs: 1500);
        var known = StatusRules.Of(_here.Mirror, _here.Image, Ends(led), "");
        var unknown = StatusRules.Of(
            _here.Mirror,
            _here.Image,
            new([new(Node: 2, Mirror: new([led]))], [1], _here.Image),
            ""
        );

        Assert.Equal(("copying", 7, 1.5), (known.Mirror.State, known.Mirror.LagRecords, known.Mirror.LagSeconds));
        Assert.Equal(
            ("failing", null, null),
            (unknown.Mirror.State, unknown.Mirror.LagRecords, unknown.Mirror.LagSeconds)
        );
        Assert.Equal(
            "Partition 0 of orders (and 1 more) has no leader here that answers.",
            Assert.Single(unknown.Problems).Summary
        );
    }

    private CopiedEnds Ends(params CopiedPartition[] second) =>
        new(
            [new(Node: 1, Mirror: new([new("orders", 0, 5, 5, 5, 0), .. second], new([], [], [], AgeMs: 2500)))],
            [],
            _here.Image
        );
}
