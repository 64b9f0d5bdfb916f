using FlyMQ.Cluster.Tests.Model;
using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Cluster.Tests;

public class LossSimulationTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("scaled", "cluster")]
    public Task Lost_objects_are_mended_and_a_copy_beside_the_cluster_leaves_the_bucket_alone(bool compacts) =>
        Seeds.RunAsync(TestSize.Of(1, 250), (seed, story) =>
            new RandomRun(seed, story, compacts: compacts, tiers: true) { LosesObjects = true }.Go()
        );
}
