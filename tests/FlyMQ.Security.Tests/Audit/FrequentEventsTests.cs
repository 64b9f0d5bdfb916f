using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Tests.Audit;

public class FrequentEventsTests
{
    private static readonly DateTimeOffset Start = new(2026, 3, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly FrequentEvents _granted = new();

    [Fact]
    public void A_client_that_connects_again_and_again_cannot_fill_the_trail()
    {
        for (var i = 0; i < FrequentEvents.MaxPerKey; i++)
        {
            Assert.Equal($"Topic:t{i}", Bound("alice", $"t{i}", Start, isFolded: false));
        }

        Assert.Equal("<other>", Bound("alice", "more", Start, isFolded: true));
        Assert.Equal("Topic:orders", Bound("bob", "orders", Start, isFolded: false));
        Assert.Equal("Topic:more", Bound("alice", "more", Start.AddMinutes(1), isFolded: false));
    }

    private string Bound(string user, string topic, DateTimeOffset now, bool isFolded)
    {
        var granted = new AuditEvent(AuditType.AccessGranted, new AuditOrigin(user, "10.0.0.1"), "Topic:" + topic, "Read");
        var bound = _granted.Bound(granted, now, out var folded);
        Assert.Equal((isFolded, user), (folded, bound.Origin.User));
        return bound.Resource;
    }
}
