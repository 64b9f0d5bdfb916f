using FlyMQ.Base.Jobs;

namespace FlyMQ.Server.Tests;

internal static class SoundJobs
{
    /// <summary>The failure of one of these jobs fails the test that stops it.</summary>
    public static JobBoard On(TimeProvider time) =>
        new(time, (job, error) => Assert.Fail($"{job}: {error}"), Assert.Fail);
}
