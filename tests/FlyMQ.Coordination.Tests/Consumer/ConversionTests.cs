using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Tests.Consumer;

public sealed class ConversionTests
{
    private readonly ConsumerScene _scene = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_running_group_converts_and_converts_back_with_its_offsets(bool cooperative)
    {
        var (old, newer) = (
            new ClassicReader(_scene, "old") { IsCooperative = cooperative },
            new NewReader(_scene, "new")
        );
        Reader.Settle(_scene, old);
        var partition = old.Owned.First();
        _scene.Commit(old.MemberId, old.Epoch, partition, 5);

        newer.Step();
        Assert.Equal(("consumer Reconciling", "", 5), (_scene.State, newer.Reads, _scene.Committed(partition)));
        Assert.Equal(ErrorCode.None, _scene.Commit(old.MemberId, old.Epoch, partition, 6));
        Reader.Settle(_scene, old, newer);
        Assert.Equal(("consumer Stable", 2, 2), (_scene.State, old.Owned.Count, newer.Owned.Count));
        Assert.Equal([1, 0], _scene.Described!.Members.Select(member => (int)member.MemberType));

        newer.Leave();
        Reader.Settle(_scene, old);
        _scene.Reload();
        Assert.Equal(
            ("classic Stable", 4, true, 6),
            (_scene.State, old.Owned.Count, old.Leads, _scene.Committed(partition))
        );
    }

    [Fact]
    public void A_group_that_has_converted_back_finds_a_leader_also_after_a_load()
    {
        var (old, newer) = (new ClassicReader(_scene, "old"), new NewReader(_scene, "new"));
        Reader.Settle(_scene, newer, old);
        newer.Leave();
        Assert.Equal(
            (ErrorCode.RebalanceInProgress, ErrorCode.None, ErrorCode.None),
            (old.Step(), old.Step(), old.Step())
        );
        _scene.Pass(0);

        _scene.Reload();

        Assert.Equal(("classic PreparingRebalance", 4), (_scene.State, old.Owned.Count));
    }

    [Fact]
    public void A_partition_that_a_cooperative_member_is_still_revoking_is_not_free()
    {
        var (a, b) = (
            new ClassicReader(_scene, "a") { IsCooperative = true },
            new ClassicReader(_scene, "b") { IsCooperative = true }
        );
        Reader.Settle(_scene, a);
        Array.ForEach([b, b, a, a, a, b], reader => reader.Step());
        Assert.Equal(("classic Stable", "orders-1 orders-3", ""), (_scene.State, _scene.Show(a.ToRevoke), b.Reads));

        var newer = new NewReader(_scene, "new");
        newer.Step();

        Assert.Equal("", newer.Reads);
        Reader.Settle(_scene, a, b, newer);
        Assert.Equal([2, 1, 1], new Reader[] { a, b, newer }.Select(reader => reader.Owned.Count));
    }

    [Fact]
    public void A_commit_from_before_the_conversion_does_not_overwrite_that_of_an_owner_who_has_left()
    {
        var (old, other) = (
            new ClassicReader(_scene, "a") { IsCooperative = true },
            new ClassicReader(_scene, "b") { IsCooperative = true }
        );
        Reader.Settle(_scene, old);
        for (var round = 0; round < 10 && old.ToRevoke.Count == 0; round++)
        {
            other.Step();
            old.Step();
        }

        var given = old.ToRevoke.ToList();
        old.Revoke();
        old.Step();
        var newer = new NewReader(_scene, "new");
        newer.Step();
        var partition = newer.Owned.Intersect(given).First();
        Assert.Equal(ErrorCode.None, _scene.Commit(newer.MemberId, newer.Epoch, partition, 9));
        newer.Leave();

        Assert.Equal(ErrorCode.IllegalGeneration, _scene.Commit(old.MemberId, old.Epoch, partition, 5));
        Assert.Equal(ErrorCode.None, _scene.Commit(old.MemberId, old.Epoch, old.Owned.First(), 5));
        Assert.Equal(9, _scene.Committed(partition));
    }

    [Fact]
    public void A_static_member_changes_its_protocol_and_keeps_its_partitions()
    {
        var (first, other) = (
            new ClassicReader(_scene, "first") { InstanceId = "A" },
            new ClassicReader(_scene, "other")
        );
        Reader.Settle(_scene, first, other);
        var second = new NewReader(_scene, "second") { InstanceId = "A" };

        second.Step();
        Assert.Equal((first.Reads, ErrorCode.FencedInstanceId), (second.Reads, first.Step()));

        second.Leave();
        var third = new ClassicReader(_scene, "third") { InstanceId = "A" };
        Reader.Settle(_scene, third, other);
        Assert.Equal(("classic Stable", 2), (_scene.State, third.Owned.Count));
    }

    [Fact]
    public void A_removed_classic_member_is_told_so_before_it_can_come_back()
    {
        var (old, newer) = (new ClassicReader(_scene, "old") { IsCooperative = true }, new NewReader(_scene, "new"));
        Reader.Settle(_scene, newer, old);
        _scene.Pass(ConsumerScene.SessionMs / 2);
        newer.Step();
        _scene.Pass(ConsumerScene.SessionMs / 2);

        old.Topics = ["orders", "bills"];

        Assert.Equal(ErrorCode.UnknownMemberId, old.Step());
    }

    [Theory]
    [InlineData("consumer", "custom", true, 1 << 20, "user data")]
    [InlineData("connect", "range", false, 1 << 20, "no consumers")]
    [InlineData("consumer", "range", false, 600, "max.message.bytes")]
    public void Some_groups_cannot_convert_and_stay_as_they_are(
        string type,
        string protocol,
        bool hasUserData,
        int maxBytes,
        string reason
    )
    {
        var old = new ClassicReader(_scene, "old")
        {
            ProtocolType = type,
            Protocol = protocol,
            UserData = hasUserData ? [1] : null,
        };
        Reader.Settle(_scene, old);
        var (newer, length) = (new NewReader(_scene, "new"), _scene.LogLength);
        _scene.MaxRecordBytes = maxBytes;

        Assert.Equal(ErrorCode.GroupIdNotFound, newer.Step());
        Assert.Contains(reason, newer.Answer.ErrorMessage, StringComparison.Ordinal);
        Assert.Equal((length, "classic Stable", ErrorCode.None), (_scene.LogLength, _scene.State, old.Step()));
    }

    [Theory]
    [InlineData("Disabled", ErrorCode.GroupIdNotFound, ErrorCode.InconsistentGroupProtocol, "consumer Empty")]
    [InlineData("Upgrade", ErrorCode.None, ErrorCode.None, "consumer Stable")]
    [InlineData("Downgrade", ErrorCode.GroupIdNotFound, ErrorCode.None, "classic Stable")]
    public void The_policy_decides_for_groups_with_members(
        string policy,
        ErrorCode ofNew,
        ErrorCode ofOld,
        string afterwards
    )
    {
        var options = new ConsumerGroupOptions { Migration = Enum.Parse<MigrationPolicy>(policy) };
        var (up, down) = (new ConsumerScene(options), new ConsumerScene(options));
        Reader.Settle(up, new ClassicReader(up, "old"));
        Assert.Equal(ofNew, new NewReader(up, "new").Step());

        var (newer, old) = (new NewReader(down, "new"), new ClassicReader(down, "old"));
        Reader.Settle(down, newer, old);
        Assert.Equal(ofOld, old.Error);
        newer.Leave();
        Reader.Settle(down, ofOld == ErrorCode.None ? [old] : []);
        Assert.Equal(afterwards, down.State);
    }

    [Fact]
    public void An_empty_group_takes_either_protocol_whatever_the_policy()
    {
        var scene = new ConsumerScene(new ConsumerGroupOptions { Migration = MigrationPolicy.Disabled });
        var (newer, old) = (new NewReader(scene, "new"), new ClassicReader(scene, "old") { ProtocolType = "connect" });
        newer.Step();
        var partition = newer.Owned.First();
        scene.Commit("new", newer.Epoch, partition, 5);
        newer.Leave();

        Reader.Settle(scene, old);
        Assert.Equal("classic Stable", scene.State);
        old.Leave();
        newer.Step();

        scene.Reload();
        Assert.Equal(("consumer Stable", 4, 5), (scene.State, newer.Owned.Count, scene.Committed(partition)));
    }
}
