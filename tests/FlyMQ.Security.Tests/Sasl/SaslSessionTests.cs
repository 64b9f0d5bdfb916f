using System.Net;
using System.Text;
using FlyMQ.Metadata;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Sasl;

public sealed class SaslSessionTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<bool> _renewals = [];

    private SaslSession New(long sessionMs)
    {
        var image = Some.Image(("anna", Some.Credential(ScramMechanism.Sha256, "secret")), ("ben", Some.Credential(ScramMechanism.Sha256, "secret")));
        var authenticator = new Authenticator(new SaslOptions { SessionMs = sessionMs }, () => image, null, length => new byte[length], _time);
        return new SaslSession(authenticator, 1, "clients", new IPEndPoint(IPAddress.Loopback, 1)) { Renewed = _renewals.Add };
    }

    private async Task<string> LogInAsync(SaslSession session, string user)
    {
        Assert.True(session.MayBegin);
        Assert.True(session.TryBegin("PLAIN", null));
        var login = session.NextAsync(Encoding.UTF8.GetBytes($"\0{user}\0secret"), null, CancellationToken.None).AsTask();
        while (!login.IsCompleted)
        {
            // The answer to a failure waits.
            await Task.WhenAny(login, Task.Delay(10, TestContext.Current.CancellationToken));
            _time.Advance(TimeSpan.FromMilliseconds(session.Failure is null ? 0 : 100));
        }

        var (step, lifetimeMs) = await login;
        return step.Failure ?? $"{lifetimeMs}";
    }

    [Fact]
    public async Task A_session_can_be_renewed_once_a_second_and_is_over_at_its_end()
    {
        var session = New(10_000);
        Assert.Equal("10000", await LogInAsync(session, "anna"));
        Assert.True(session.MayBegin);
        _time.Advance(TimeSpan.FromSeconds(9));
        Assert.False(session.IsOver);
        Assert.Equal("10000", await LogInAsync(session, "anna"));
        Assert.False(session.MayBegin);
        _time.Advance(TimeSpan.FromSeconds(9));
        Assert.False(session.IsOver);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(session.IsOver);
        Assert.Equal("Cannot change principals during re-authentication from User.anna: User.ben", await LogInAsync(session, "ben"));
        Assert.False(session.MayBegin);
        Assert.Equal([true, true, false], _renewals);
    }

    // Failed logins are remembered by name, so anybody could fill the memory with long ones.
    [Fact]
    public async Task A_name_that_is_too_long_is_refused_and_not_remembered()
    {
        var session = New(0);
        Assert.StartsWith("Authentication failed: a user's name has at most 256", await LogInAsync(session, new string('a', 300_000)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_session_of_centuries_is_not_over_at_once()
    {
        var session = New(long.MaxValue);
        Assert.Equal("315360000000", await LogInAsync(session, "anna"));
        _time.Advance(TimeSpan.FromDays(1000));
        Assert.False(session.IsOver);
    }

    [Fact]
    public async Task A_session_without_an_end_is_never_renewed()
    {
        var session = New(0);
        Assert.Equal("0", await LogInAsync(session, "anna"));
        _time.Advance(TimeSpan.FromDays(1000));
        Assert.Equal((false, false), (session.IsOver, session.MayBegin));
    }

    [Fact]
    public async Task A_login_that_its_client_abandons_is_a_failure()
    {
        var tokens = new BearerTokens(new BearerOptions(), cancellation => new TaskCompletionSource<string>().Task.WaitAsync(cancellation), _ => { }, _time);
        var authenticator = new Authenticator(new SaslOptions { Mechanisms = [SaslOptions.Bearer] }, () => Some.Image(), null, length => new byte[length], _time, tokens);
        var session = new SaslSession(authenticator, 1, "clients", new IPEndPoint(IPAddress.Loopback, 1));
        Assert.True(session.TryBegin(SaslOptions.Bearer, null));
        using var leaving = new CancellationTokenSource();
        var login = session.NextAsync("n,,\u0001auth=Bearer eyJhbGciOiJSUzI1NiJ9.e30.AAAA\u0001\u0001"u8.ToArray(), null, leaving.Token).AsTask();
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => login);
        Assert.Equal((0, 1), authenticator.Counts);
    }
}
