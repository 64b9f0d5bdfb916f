using FlyMQ.Metadata;
using FlyMQ.Metadata.Control;
using FlyMQ.Replication;

namespace FlyMQ.Cluster.Tests;

public sealed class FetchAttemptsTests
{
    [Theory]
    [InlineData(2 << 20, 10, MetadataVersions.ComparedLogs, true)]
    [InlineData(64 << 10, 10, MetadataVersions.ComparedLogs, false)]
    [InlineData(2 << 20, 800, MetadataVersions.ComparedLogs, false)]
    [InlineData(2 << 20, 10, MetadataVersions.ComparedLogs - 1, false)]
    public void Only_a_large_and_quick_answer_of_this_release_is_followed_by_an_early_fetch(
        int bytes,
        int ms,
        int level,
        bool isEarly
    )
    {
        var attempts = new FetchAttempts(new ControllerOptions());
        var image = ClusterImage.Empty with
        {
            Features = ClusterImage.Empty.Features.SetItem(MetadataVersions.Feature, (short)level),
        };

        attempts.OnAnswer(bytes, askedAtMs: 0, nowMs: ms);

        Assert.Equal(isEarly, attempts.FetchesEarly(image));
    }
}
