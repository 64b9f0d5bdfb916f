using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Network;

public sealed class MemoryBudgetTests
{
    [Fact]
    public void One_request_cannot_take_the_room_of_all_other_holders()
    {
        var budget = new MemoryBudget(1000, takesLargerAlone: false);
        Assert.Null(budget.TryHold(999, "greedy"));
        var half = budget.TryHold(500, "greedy");
        Assert.NotNull(half);
        Assert.Null(budget.TryHold(1, "greedy"));
        Assert.NotNull(budget.TryHold(250, "other"));

        half.Dispose();
        Assert.NotNull(budget.TryHold(375, "greedy"));
    }

    [Fact]
    public void A_request_above_the_limit_may_hold_only_while_no_other_does()
    {
        var budget = new MemoryBudget(1000);
        var small = budget.TryHold(1, "other");
        Assert.Null(budget.TryHold(2000, "large"));

        small!.Dispose();
        Assert.NotNull(budget.TryHold(2000, "large"));
        Assert.Null(budget.TryHold(1, "other"));
    }
}
