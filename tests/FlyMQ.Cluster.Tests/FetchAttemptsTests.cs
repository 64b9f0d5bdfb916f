using FlyMQ.Metadata.Control;
using FlyMQ.Replication;

namespace FlyMQ.Cluster.Tests;

public sealed class FetchAttemptsTests
{
    [Theory, InlineData(2 << 20, 10, true), InlineData(64 << 10, 10, false), InlineData(2 << 20, 800, false)]
    public void Only_a_large_and_quick_answer_is_followed_by_an_early_fetch(int bytes, int ms, bool isEarly)
    {
        var attempts = new FetchAttempts(new ControllerOptions());

        attempts.OnAnswer(bytes, askedAtMs: 0, nowMs: ms);

        Assert.Equal(isEarly, attempts.FetchesEarly);
    }
}
