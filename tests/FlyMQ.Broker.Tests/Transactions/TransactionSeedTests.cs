namespace FlyMQ.Broker.Tests.Transactions;

public sealed class TransactionSeedTests
{
    [Fact]
    [Trait("scaled", "simulation")]
    public async Task Transactions_are_atomic_wherever_the_coordinator_crashes()
    {
        var (seeds, seen, hidden) = (TestSize.Of(40, 1000), 0, 0);
        for (var seed = 0; seed < seeds; seed++)
        {
            try
            {
                // Without a synchronization context, each continuation runs within the step that completes its task.
                var counts = await Task.Run(new TransactionRun(seed).Run);
                (seen, hidden) = (seen + counts.Seen, hidden + counts.Hidden);
            }
            catch (Exception e)
            {
                Assert.Fail($"Seed {seed}: {e}");
            }
        }

        Assert.True(seen > 3 * seeds && hidden > 3 * seeds, $"Too little happens: {seen} seen, {hidden} hidden.");
    }
}
