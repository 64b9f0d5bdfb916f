using FlyMQ.Coordination.Transactions;

namespace FlyMQ.Coordination.Tests;

public sealed class MarkerTimesTests
{
    private const long Noon = 12 * 3_600_000;

    [Theory]
    [InlineData(Noon + 5, Noon + 5)]
    [InlineData(Noon, Noon + 1)]
    [InlineData(Noon - 60_000, Noon + 1)]
    [InlineData(Noon - 7_200_000, Noon - 7_200_000)]
    public void Within_an_epoch_they_rise_unless_the_clock_was_far_ahead(long clockMs, long expectedMs)
    {
        var rules = new TransactionRules(() => 7);
        var state = rules.Init(null, ProducerIdentity.None, timeoutMs: 1000, nowMs: 0).Next!;

        Assert.Equal((Noon, expectedMs), (Commit(Noon - 1, Noon), Commit(clockMs - 1, clockMs)));

        long Commit(long beganMs, long endedMs)
        {
            state = TransactionRules.Add(state, state.Producer, [("orders", 0)], beganMs).Next!;
            var prepared = rules.End(state, state.Producer, commits: true, raisesEpoch: false, endedMs).Next!;
            state = TransactionRules.Complete(prepared, endedMs);
            return prepared.UpdatedMs;
        }
    }
}
