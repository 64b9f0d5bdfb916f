using FlyMQ.Base.Jobs;

namespace FlyMQ.Storage.Tests.Jobs;

public sealed class BackoffTests
{
    [Fact]
    public void Pauses_double_up_to_the_longest_however_many_failures_there_are()
    {
        int[] failures = [0, 1, 2, 3, 4, 32, 64, int.MaxValue];

        Assert.Equal(
            [50, 100, 200, 400, 500, 500, 500, 500],
            failures.Select(new Backoff(FirstMs: 50, LongestMs: 500).PauseMs)
        );
    }
}
