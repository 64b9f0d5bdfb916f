using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Replication.Local;

namespace FlyMQ.Cluster.Tests;

public sealed class MovedLogsTests
{
    private const int Recovered = PartitionImage.RecoveryEpochGap;

    [Theory]
    [InlineData(7, 8, true)]
    [InlineData(8, 8, false)]
    [InlineData(9, Recovered + 7, false)]
    [InlineData(-1, Recovered + 7, true)]
    [InlineData(Recovered + 7, Recovered + 8, true)]
    public void A_log_is_deleted_only_if_the_metadata_is_sure_to_know_of_it(int latest, int epoch, bool isDeleted)
    {
        var state = new PartitionImage(1, new LeaderEpoch(epoch), epoch, [1, 2, 3], [1]);
        Assert.Equal(isDeleted, MovedLogs.HasLeft(new LeaderEpoch(latest), state, nodeId: 4));
    }
}
