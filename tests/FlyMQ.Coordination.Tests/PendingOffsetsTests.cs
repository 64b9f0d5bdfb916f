using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Tests;

/// <summary>Offsets in a transaction count from their marker on.</summary>
public sealed class PendingOffsetsTests : ITopicLookup
{
    private static readonly ProducerIdentity Producer = new(7, 0);

    private readonly GroupMemory _memory = new(1 << 20);
    private readonly GroupShard _shard;
    private long _nowMs = 1000;

    public PendingOffsetsTests() => _shard = new GroupShard(new GroupOptions(), Guid.NewGuid, offsetMemory: _memory);

    private ShardContext Now => new(_nowMs, _nowMs, this, 1 << 20);

    private long? Committed => _shard.CommittedBy("g")?.Of("orders", Now)?.Invoke(0)?.Offset;

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 1)]
    public void The_marker_decides(bool commits, long expected)
    {
        Commit(1);
        Commit(5, Producer);
        Assert.Equal((1, true), (Committed, _shard.IsUnstable("g", "orders", 0)));
        End(commits);
        Assert.Equal((expected, false), (Committed, _shard.IsUnstable("g", "orders", 0)));
    }

    [Fact]
    public void A_later_plain_commit_outlives_the_marker()
    {
        Commit(5, Producer);
        Commit(9);
        End(commits: true);
        Assert.Equal(9, Committed);
    }

    [Fact]
    public void A_transaction_replaces_an_offset_from_before_the_clock_was_set_back()
    {
        Commit(1);
        _nowMs -= 500;
        Commit(5, Producer);
        End(commits: true);
        Assert.Equal(5, Committed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Expiry_leaves_a_group_with_pending_offsets_alone(bool hasCommitted)
    {
        if (hasCommitted)
        {
            Commit(1);
        }

        Commit(5, Producer);
        _nowMs += 2 * new GroupOptions().OffsetsRetentionMs;
        Run(effects => _shard.Upkeep("g", effects, Now));
        Assert.Equal(hasCommitted ? 1 : null, Committed);
        End(commits: true);
        Assert.Equal(5, Committed);
    }

    [Fact]
    public void A_deleted_group_does_not_come_back_with_the_marker()
    {
        Commit(5, Producer);
        Run(effects => Assert.Equal(ErrorCode.None, _shard.DeleteGroup("g", effects, Now)));
        End(commits: true);
        Assert.Empty(_shard.Entries);
    }

    [Fact]
    public void An_abort_leaves_nothing_of_a_new_group()
    {
        Commit(5, Producer);
        End(commits: false);
        Assert.Empty(_shard.Entries);
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public void A_member_that_the_group_does_not_have_is_refused()
    {
        Commit(1);
        var effects = new Effects();
        var error = _shard.CommitOffsetsInTransaction(
            "g",
            3,
            "zombie",
            null,
            Producer,
            Offsets(5),
            [default],
            effects,
            Now
        );
        Assert.Equal((ErrorCode.UnknownMemberId, 0), (error, effects.Records.Count));
    }

    Guid? ITopicLookup.IdOf(string topic) => Guid.AllBitsSet;

    int ITopicLookup.PartitionsOf(string topic) => 1;

    private static OffsetToCommit[] Offsets(long offset) => [new("orders", 0, offset, -1, "", Guid.AllBitsSet)];

    private void Commit(long offset, ProducerIdentity? producer = null) =>
        Run(effects =>
            Assert.Equal(
                ErrorCode.None,
                producer is { } writer
                    ? _shard.CommitOffsetsInTransaction(
                        "g",
                        -1,
                        "",
                        null,
                        writer,
                        Offsets(offset),
                        [default],
                        effects,
                        Now
                    )
                    : _shard.CommitOffsets("g", -1, "", null, Offsets(offset), [default], effects, Now)
            )
        );

    private void End(bool commits) =>
        Run(effects => effects.Records.Add(new MarkerRecord(new TransactionMarker(Producer.Id, 0, commits, 0))));

    private void Run(Action<Effects> decide)
    {
        var effects = new Effects();
        decide(effects);
        effects.Records.ForEach(record => _shard.Apply(record, Now, effects));
        _shard.NextDeadlineMs();
    }
}
