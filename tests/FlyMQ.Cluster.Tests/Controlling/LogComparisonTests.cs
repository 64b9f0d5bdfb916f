using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>Elections after unclean stops.</summary>
public class LogComparisonTests
{
    private const string Undecided = "leader none, isr [], eligible [1 2 3], unverified [1 2 3]";

    private readonly MetadataScene _scene = new();

    public LogComparisonTests() => _scene.Finalize();

    [Fact]
    public void The_longest_of_three_logs_leads()
    {
        CrashAll();

        Assert.Equal(Undecided, _scene.Report(1, end: 0));
        Assert.Equal(Undecided, _scene.Report(2, end: 99));
        Assert.StartsWith("leader 3, isr [3]", _scene.Report(3, end: 100));
    }

    [Fact]
    public void Two_logs_decide_once_the_third_is_overdue_and_one_never_does()
    {
        CrashAll();

        Assert.Equal(Undecided, _scene.Report(1, end: 0, isOverdue: true));
        Assert.StartsWith("leader 2, isr [2]", _scene.Report(2, end: 100));
    }

    [Fact]
    public void A_later_epoch_beats_a_longer_log_unless_it_lacks_what_is_committed()
    {
        CrashAll();
        _scene.Report(1, end: 100, epoch: 1);
        _scene.Report(2, end: 90, epoch: 2, committed: 80);

        Assert.StartsWith("leader 2,", _scene.Report(3, end: 70, epoch: 3));
    }

    [Fact]
    public void The_longest_log_is_awaited_while_its_broker_is_fenced()
    {
        CrashAll();
        _scene.Report(3, end: 100);
        _scene.Fence(3);
        _scene.Report(1, end: 0);

        Assert.Equal(Undecided, _scene.Report(2, end: 99));
        Assert.StartsWith("leader 3,", _scene.Unfence(3));
    }

    [Fact]
    public void Two_logs_decide_once_the_broker_of_a_longer_one_is_overdue()
    {
        CrashAll();
        _scene.Report(3, end: 100, committed: 90);
        _scene.Fence(3);
        _scene.Report(1, end: 0);
        _scene.Report(2, end: 99);

        Assert.StartsWith("leader 2, isr [2]", _scene.Report(1, end: 0, isOverdue: true));
    }

    [Fact]
    public void Two_logs_never_decide_against_one_that_has_more_committed_records()
    {
        CrashAll();
        _scene.Report(3, end: 100, committed: 100);
        _scene.Fence(3);
        _scene.Report(1, end: 0, isOverdue: true);

        Assert.Equal(Undecided, _scene.Report(2, end: 99, isOverdue: true));
    }

    [Fact]
    public void One_log_never_decides_against_a_longer_one_whose_broker_is_away()
    {
        CrashAll();
        _scene.Report(3, end: 100);
        _scene.Fence(3);

        Assert.Equal(Undecided, _scene.Report(1, end: 0, isOverdue: true));
    }

    [Fact]
    public void A_report_counts_only_for_its_process_and_its_epoch()
    {
        CrashAll();
        _scene.Report(1, end: 100);
        _scene.ComeBackAfterCrash(1);
        var log = new LogReport(Offset.Zero, Offset.Zero, new(100), new(0), IsOverdue: true);
        var late = new ReportedLog(MetadataScene.Id, new(_scene.State.LeaderEpoch.Value - 1), log);
        _scene.Apply(new ReportLogs(Guid.NewGuid(), 3, _scene.EpochOf(3), [late]));

        Assert.Equal(Undecided, _scene.Report(2, end: 50, isOverdue: true));
    }

    [Fact]
    public void A_replica_that_has_stopped_cleanly_leads_without_a_comparison()
    {
        _scene.Fence(3);
        _scene.Fence(2);
        _scene.Fence(1);

        Assert.Equal("leader none, isr [], eligible [1 2], unverified [1]", _scene.ComeBackAfterCrash(1));
        _scene.Apply(_scene.Registration(2));
        Assert.StartsWith("leader 2, isr [2]", _scene.Unfence(2));
    }

    [Fact]
    public void An_only_replica_leads_after_a_crash()
    {
        var scene = new MetadataScene(minInSync: 1, 1);
        scene.Finalize();

        Assert.Equal("leader 1, isr [1]", scene.ComeBackAfterCrash(1));
    }

    [Fact]
    public void An_unclean_election_takes_the_one_that_is_back_and_lets_the_others_cut()
    {
        _scene.Fence(3);
        _scene.Fence(2);
        _scene.ComeBackAfterCrash(1);
        Assert.StartsWith("leader none,", _scene.Report(1, end: 10, isOverdue: true));

        Assert.Equal("leader 1, isr [1]", _scene.Elect(unclean: true));
        Assert.Equal(_scene.State.LeaderEpoch, _scene.State.UncleanEpoch);
    }

    private void CrashAll()
    {
        _scene.ComeBackAfterCrash(1);
        _scene.ComeBackAfterCrash(2);
        Assert.Equal(Undecided, _scene.ComeBackAfterCrash(3));
    }
}
