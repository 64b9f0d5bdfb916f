using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Cluster.Tests.Scenarios;

public sealed class OldFolderScenarios : Scenario
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_of_an_old_backup_catches_up_unless_it_is_compacted_and_has_to_be_copied_anew(bool isCompacted)
    {
        var first = Begin(new ClusterSettings { Keys = 200, Compaction = isCompacted ? new CompactionConfig() : null });
        C.CopiesFolderAtExit = true;
        C.Process.Stop();
        Until(() => !C.IsRunning);
        Restart(C);
        var second = Commit(A);

        C.Kill();
        C.RestoreSnapshot();
        Finish(first, second);

        Assert.Equal((1, isCompacted ? 1 : 0), (World[Happening.WithdrawalOfOld], World[Happening.Discard]));
    }
}
