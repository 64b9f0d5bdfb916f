using FlyMQ.Admin.Console;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Server.Tests.Exporters;

namespace FlyMQ.Server.Tests.Admin;

public sealed class ConsoleSessionsTests
{
    private readonly ManualTime _time = new();
    private readonly ConsoleSessions _sessions;
    private readonly List<string> _loggedOut = [];
    private readonly Dictionary<string, UserImage> _users = new()
    {
        ["anna"] = User("anna", 1),
        ["ben"] = User("ben", 2),
    };

    public ConsoleSessionsTests() => _sessions = new(_time);

    [Fact]
    public void A_session_ends_after_its_lifetime()
    {
        var anna = Open("anna");
        _time.Advance(ConsoleSessions.Lifetime - TimeSpan.FromSeconds(1));
        Assert.Equal("anna", UserOf(anna));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(UserOf(anna));
    }

    [Fact]
    public void A_session_ends_when_its_password_changes_or_its_user_is_deleted()
    {
        var (anna, ben) = (Open("anna"), Open("ben"));
        _users["anna"] = User("anna", 3);
        Assert.Equal((null, "ben"), (UserOf(anna), UserOf(ben)));
        _users.Remove("ben");
        Assert.Null(UserOf(ben));
        Assert.Equal(["anna", "ben"], _loggedOut);
    }

    [Fact]
    public void A_session_does_not_pass_to_a_new_user_with_the_same_name_and_password()
    {
        var anna = Open("anna");
        _users["anna"] = _users["anna"] with { CreatedAt = 7 };
        Assert.Null(UserOf(anna));
    }

    [Fact]
    public void A_user_who_logs_in_again_and_again_ends_only_its_own_sessions()
    {
        var (anna, first) = (Open("anna"), Open("ben"));
        _time.Advance(TimeSpan.FromSeconds(1));
        var later = Enumerable.Range(0, ConsoleSessions.Max - 1).Select(_ => Open("ben")).ToList();
        Assert.Equal(("anna", null), (UserOf(anna), UserOf(first)));
        Assert.All(later, session => Assert.Equal("ben", UserOf(session)));
    }

    private static UserImage User(string name, byte key) =>
        new(name, [new(ScramMechanism.Sha512, 4096, [], [key], [])]);

    private (string Cookie, string Token) Open(string user) =>
        _sessions.Add(
            new AdminSession(user, _users[user], name => _users.GetValueOrDefault(name), () => _loggedOut.Add(user))
        );

    private string? UserOf((string Cookie, string Token) secrets) =>
        _sessions.Find(secrets.Cookie, secrets.Token)?.User;
}
