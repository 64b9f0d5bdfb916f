using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Tests.Audit;

public class RepeatedEventsTests
{
    private static readonly DateTimeOffset Start = new(2026, 3, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly RepeatedEvents _repeated = new();

    [Fact]
    public void Repeated_denials_become_one_line_with_their_count()
    {
        Assert.NotNull(_repeated.Add(Denied("alice", "10.0.0.1"), Start));
        for (var i = 1; i <= 5; i++)
        {
            Assert.Null(_repeated.Add(Denied("alice", "10.0.0.1", clientId: $"c{i}"), Start.AddSeconds(i)));
        }

        Assert.NotNull(_repeated.Add(Denied("bob", "10.0.0.1"), Start.AddSeconds(6)));
        Assert.Empty(_repeated.End(Start.AddSeconds(59), all: false));
        var line = Assert.Single(_repeated.End(Start.AddSeconds(60), all: false));
        Assert.Equal(("alice", new Repeats(5, Start.AddSeconds(1), Start.AddSeconds(5))), (line.Event.Origin.User, line.Repeats));

        // Bob's window ends without a repetition, and alice's next denial is written at once.
        Assert.Empty(_repeated.End(Start.AddSeconds(66), all: false));
        Assert.NotNull(_repeated.Add(Denied("alice", "10.0.0.1"), Start.AddSeconds(70)));
    }

    [Fact]
    [Trait("long", "sizes")]
    public void Somebody_who_tries_a_million_names_gets_a_bounded_number_of_lines()
    {
        var lines = 0L;
        var denials = 0L;
        for (var i = 0; i < 1_000_000; i++)
        {
            lines += _repeated.Add(Denied($"user{i}", $"10.0.{i / 256 % 256}.{i % 256}"), Start) is null ? 0 : 1;
        }

        foreach (var line in _repeated.End(Start, all: true))
        {
            lines++;
            denials += line.Repeats!.Count;
        }

        Assert.InRange(lines, 1000, 5000);
        Assert.InRange(denials, 990_000, 1_000_000);
    }

    [Fact]
    public void A_flood_from_one_address_does_not_hide_who_was_denied_at_another()
    {
        // Twice, because the counts of addresses have to end with their windows.
        foreach (var now in new[] { Start, Start.AddMinutes(1) })
        {
            var users = Enumerable.Range(0, 5000).Select(i => _repeated.Add(Denied($"user{i}", "10.0.0.1"), now)?.Origin.User).OfType<string>().ToList();
            Assert.Equal([.. Enumerable.Range(0, 1000).Select(i => $"user{i}"), RepeatedEvents.Others], users);

            users = [.. Enumerable.Range(0, 50).Select(i => _repeated.Add(Denied($"clerk{i}", "10.0.0.2"), now)?.Origin.User).OfType<string>()];
            Assert.Equal([.. Enumerable.Range(0, 10).Select(i => $"clerk{i}"), RepeatedEvents.Others], users);
            Assert.Equal(["10.0.0.1", "10.0.0.2"], _repeated.End(now.AddMinutes(1), all: false).Select(line => line.Event.Origin.ClientIp).ToList());
        }
    }

    private static AuditEvent Denied(string user, string address, string? clientId = null) =>
        new(AuditType.AuthFailure, new AuditOrigin(user, address, clientId), "User:" + user, "Authenticate", AuditResult.Failure);
}
