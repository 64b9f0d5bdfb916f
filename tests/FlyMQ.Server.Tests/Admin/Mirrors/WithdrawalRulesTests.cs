using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class WithdrawalRulesTests
{
    private readonly MirroredImage _here = new MirroredImage().WithMirrored("credits").WithMirrored("debits");

    public WithdrawalRulesTests() => Save(isProven: true, end: 10);

    // The debit's marker at epoch 3 and time 1000 lies below the savepoint, and all of the credits' lie beyond it.
    [Theory]
    [InlineData(new long[] { 3, 1000, 4, 1001 }, "3 1000", "transactions_withdrawn")]
    [InlineData(new long[] { 3, 990, 3, 1004, 3, 2000 }, "3 1004", "transactions_withdrawn")]
    [InlineData(new long[] { 3, 1002, 3, 1080, 3, 1110 }, "3 1002", "transactions_withdrawn transactions_unproven")]
    [InlineData(new long[] { 3, 1002 }, "3 1002", "")]
    [InlineData(new long[] { 3, 1101 }, "", "transactions_withdrawn")]
    [InlineData(new long[] { 4, 999 }, "", "transactions_withdrawn")]
    public void The_other_markers_of_a_saved_transaction_are_told_by_their_epoch_or_by_a_pause(
        long[] later,
        string kept,
        string reasons
    )
    {
        List<MarkerTime> times = [.. later.Chunk(2).Select(pair => new MarkerTime((int)pair[0], pair[1]))];

        Assert.Equal((kept, reasons), Decide(new ProducerTail(7, MarkerTime.None, times, times[^1])));
    }

    [Fact]
    public void What_cannot_be_proven_is_listed()
    {
        var none = new ProducerTail(7, MarkerTime.None, [], MarkerTime.None);

        Assert.Equal(("", ""), Decide(none with { Open = new(3, 1000) }));
        Assert.Equal(("", "transactions_unproven"), Decide(none with { Open = new(2, 995) }));
        Assert.Equal("transactions_unproven", Decide(none with { Saved = new(3, 950), Later = [new(3, 900)] }).Reasons);
        Save(isProven: false, end: 20);
        Assert.Equal(("", "transactions_unproven transactions_unproven"), Decide(none));
    }

    [Fact]
    public void A_log_that_a_restore_has_left_shorter_than_its_savepoint_is_listed()
    {
        Save(isProven: true, end: 21);

        var none = new ProducerTail(7, MarkerTime.None, [], MarkerTime.None);
        Assert.Equal(("", "transactions_unproven transactions_unproven"), Decide(none));
    }

    [Fact]
    public void A_promotion_and_a_savepoint_never_pass_each_other()
    {
        var (debits, revision) = (_here["debits"].Id, MirrorSavepoint.RevisionOf(_here.Image, _here.Mirror));
        var promote = new PromoteMirroredTopics(Guid.NewGuid(), _here.Mirror.Id, [debits], IsWhole: false)
        {
            Ends = [new("debits", new(MirroredImage.SourceId, [25]))],
            Kept = [new(7, new(3, 1002))],
            SavepointRevision = revision,
        };
        Save(isProven: true, end: 20);

        Assert.Equal(ErrorCode.InvalidUpdateVersion, _here.Apply(promote).Error);
        Assert.True(_here.Apply(promote with { Id = Guid.NewGuid(), SavepointRevision = revision + 2 }).IsOk);
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Save(isProven: true, end: 30));

        var stored = ImageCodec.Decode(ImageCodec.Encode(_here.Image).Span);
        var savepoint = stored.Topics["credits"].Mirror!.Savepoint!;
        Assert.Equal(new SavedPartition(From: 9, Stable: 19, End: 20), savepoint[0]);
        Assert.Equal(new(7, new(3, 1002)), Assert.Single(savepoint.Kept!.Value));
        Assert.Equal(25, Assert.Single(stored.Mirrors["old"].Promoted["debits"].Ends));
    }

    private ErrorCode Save(bool isProven, long end) =>
        _here
            .Apply(
                new SaveMirroredTopics(
                    Guid.NewGuid(),
                    _here.Mirror.Id,
                    isProven,
                    [.. _here.Mirror.TopicIds.Select(id => new SavedTopic(id, [(0, end - 1, end)]))]
                )
            )
            .Error;

    private (string Kept, string Reasons) Decide(ProducerTail credits)
    {
        var debits = new ProducerTail(7, new(3, 1000), [], MarkerTime.None);
        CopiedPartition[] led =
        [
            new("credits", 0, 20, 20, Producers: [credits]),
            new("debits", 0, 20, 20, Producers: [debits]),
        ];
        var (topics, warnings) = (new[] { _here["credits"], _here["debits"] }, new Findings());
        var kept = WithdrawalRules.Decide(
            topics,
            topics,
            new([new(Node: 1, Mirror: new(led))], [], _here.Image),
            warnings
        );
        return (
            string.Concat(kept.Select(one => $"{one.UpTo.Epoch} {one.UpTo.TimestampMs}")),
            string.Join(' ', warnings.Notes.Select(note => note.Reason))
        );
    }
}
