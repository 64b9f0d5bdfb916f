using System.Net;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace FlyMQ.Security.Tests.Bearer;

public sealed class BearerTokensTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    // Making a key takes longer than a test.
    private static readonly RSA Key = RSA.Create(2048), Other = RSA.Create(2048), Later = RSA.Create(2048);

    private readonly FakeTimeProvider _time = new(Now);
    private readonly BearerTokens _tokens;
    private readonly List<string> _failures = [];
    private string _keys;
    private int _reads;

    public BearerTokensTests()
    {
        _keys = KeySet(("one", Key));
        _tokens = new BearerTokens(
            new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq" },
            _ =>
            {
                _reads++;
                return _keys.Length > 0 ? Task.FromResult(_keys) : Task.FromException<string>(new IOException("no keys today"));
            },
            _failures.Add, _time);
    }

    private static string KeySet(params (string Id, RSA Key)[] keys) => $$"""
        { "keys": [{{string.Join(',', keys.Select(k => k.Key.ExportParameters(false) is var p
            ? $$"""{ "kty": "RSA", "use": "sig", "kid": "{{k.Id}}", "n": "{{Base64UrlEncoder.Encode(p.Modulus)}}", "e": "{{Base64UrlEncoder.Encode(p.Exponent)}}" }""" : ""))}}] }
        """;

    private string Token(
        RSA? key = null, string id = "one", string issuer = "https://issuer.test", string audience = "flymq", string? subject = "anna", int fromMinutes = -1, int toMinutes = 10, Dictionary<string, object>? headers = null)
    {
        var claims = new Dictionary<string, object> { ["iss"] = issuer, ["aud"] = audience, ["nbf"] = Now.AddMinutes(fromMinutes).ToUnixTimeSeconds(), ["exp"] = Now.AddMinutes(toMinutes).ToUnixTimeSeconds() };
        if (subject is not null)
        {
            claims["sub"] = subject;
        }

        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(new SecurityTokenDescriptor
        {
            Claims = claims, AdditionalHeaderClaims = headers, SigningCredentials = new SigningCredentials(new RsaSecurityKey(key ?? Key) { KeyId = id }, SecurityAlgorithms.RsaSha256),
        });
    }

    private async Task<string?> UserOfAsync(string token) => (await CheckAsync(_tokens, IPAddress.Loopback, token)).User;

    private static Task<TokenAnswer> CheckAsync(BearerTokens tokens, IPAddress from, string token) => tokens.CheckAsync(from, Encoding.UTF8.GetBytes(token), CancellationToken.None).AsTask();

    /// <summary>A thousand strangers with tokens of nested arrays took the threads of all other clients.</summary>
    [Fact]
    public async Task The_tokens_of_one_network_are_read_one_after_the_other()
    {
        var time = new HeldTime();
        var tokens = new BearerTokens(new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq" }, _ => Task.FromResult(_keys), _failures.Add, time);
        var first = CheckAsync(tokens, IPAddress.Loopback, Token());
        await time.Asked.Task;
        var second = CheckAsync(tokens, IPAddress.Loopback, "rubbish");
        Assert.Null((await CheckAsync(tokens, IPAddress.Any, "rubbish")).User);
        Assert.False(second.IsCompleted);

        time.Released.SetResult();
        Assert.Equal(("anna", null), ((await first).User, (await second).User));
    }

    [Fact]
    public async Task A_token_that_waits_for_the_issuer_holds_up_no_token_whose_key_is_known()
    {
        var (asked, keys) = (new TaskCompletionSource(), new TaskCompletionSource<string>());
        var tokens = new BearerTokens(
            new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq" }, _ => ++_reads > 1 && asked.TrySetResult() ? keys.Task : Task.FromResult(_keys), _failures.Add, _time);
        Assert.Equal("anna", (await CheckAsync(tokens, IPAddress.Loopback, Token())).User);
        _time.Advance(TimeSpan.FromSeconds(10));
        var unknown = CheckAsync(tokens, IPAddress.Loopback, Token(id: "two"));
        await asked.Task;

        Assert.Equal("anna", (await CheckAsync(tokens, IPAddress.Loopback, Token()).WaitAsync(TimeSpan.FromSeconds(15))).User);

        Assert.False(unknown.IsCompleted);
        keys.SetResult(KeySet(("two", Key)));
        Assert.Equal("anna", (await unknown).User);
    }

    [Fact]
    public async Task A_good_token_names_its_user_for_as_long_as_it_is_good()
    {
        Assert.Equal(new TokenAnswer("anna", TimeSpan.FromMinutes(10.5)), await CheckAsync(_tokens, IPAddress.Loopback, Token()));
        _time.Advance(TimeSpan.FromMinutes(10.4));
        Assert.Equal("anna", await UserOfAsync(Token()));
        _time.Advance(TimeSpan.FromMinutes(0.2));
        Assert.Null(await UserOfAsync(Token()));
    }

    [Fact]
    public async Task Every_other_token_is_refused()
    {
        var other = Other;
        Assert.Null(await UserOfAsync(Token(key: other)));
        Assert.Null(await UserOfAsync(Token(issuer: "https://other.test")));
        Assert.Null(await UserOfAsync(Token(audience: "other")));
        Assert.Null(await UserOfAsync(Token(audience: "flymq/")));
        Assert.Null(await UserOfAsync(Token(headers: new() { ["crit"] = (string[])["unknown"], ["unknown"] = true })));
        Assert.Null(await UserOfAsync(Token(subject: null)));
        Assert.Null(await UserOfAsync(Token(fromMinutes: 5)));
        Assert.Null(await UserOfAsync(Token(toMinutes: -1)));
        Assert.Null(await UserOfAsync(""));
        Assert.Null(await UserOfAsync("a.b.c"));
        Assert.Null(await UserOfAsync(Token()[..^5] + "AAAAA"));

        // Without a signature, and signed with the public key as if it were a secret.
        static string Part(string json) => Base64UrlEncoder.Encode(json);
        var body = Token().Split('.')[1];
        Assert.Null(await UserOfAsync($"{Part("""{"alg":"none"}""")}.{body}."));
        var forged = $"{Part("""{"alg":"HS256","kid":"one"}""")}.{body}";
        Assert.Null(await UserOfAsync($"{forged}.{Base64UrlEncoder.Encode(HMACSHA256.HashData(Key.ExportSubjectPublicKeyInfo(), Encoding.ASCII.GetBytes(forged)))}"));
    }

    /// <summary>The library throws another exception for a token of five parts. The client got no answer, and the log a stack trace.</summary>
    [Fact]
    public async Task A_token_with_a_part_that_is_no_base64_is_refused()
    {
        var tokens = new BearerTokens(new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq" }, _ => Task.FromResult(_keys), _failures.Add, _time);
        Assert.Null((await CheckAsync(tokens, IPAddress.Loopback, "e30.A.AAAA.AAAA.AAAA")).User);
    }

    [Fact]
    public async Task New_keys_are_read_when_a_token_names_one_but_not_for_every_token()
    {
        var next = Other;
        Assert.Equal("anna", await UserOfAsync(Token()));
        _keys = KeySet(("one", Key), ("two", next));
        Assert.Null(await UserOfAsync(Token(next, "two")));
        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal("anna", await UserOfAsync(Token(next, "two")));
        Assert.Equal("anna", await UserOfAsync(Token()));
        Assert.Equal(2, _reads);

        _keys = "";
        _time.Advance(TimeSpan.FromMinutes(9));
        var later = Later;
        Assert.Null(await UserOfAsync(Token(later, "three")));
        Assert.Equal(["no keys today"], _failures);
        Assert.Equal("anna", await UserOfAsync(Token()));
    }

    // Clients take a refusal for final.
    [Fact]
    public async Task A_token_gets_no_answer_until_the_keys_have_been_read_once()
    {
        async Task<(bool IsComplete, bool IsSilent, string Answer)> LogInAsync(string token)
        {
            var step = await new BearerExchange(_tokens, IPAddress.Loopback).NextAsync(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"), CancellationToken.None);
            return (step.IsComplete, step is { IsSilent: true, Failure: not null }, Encoding.UTF8.GetString(step.Token));
        }

        _keys = "";
        Assert.Equal((false, true, ""), await LogInAsync(Token()));
        _keys = KeySet(("one", Key));
        Assert.Equal((false, true, ""), await LogInAsync(Token()));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal((true, false, ""), await LogInAsync(Token()));
        Assert.Equal((false, false, """{"status":"invalid_token"}"""), await LogInAsync(Token(audience: "other")));
    }

    [Fact]
    public async Task A_refusal_names_its_cause()
    {
        var other = Other;
        (string Token, string Cause)[] cases =
        [
            (Token(audience: "account"), "Its audience is \"account\", and security.oauth.audience is \"flymq\"."),
            (Token(issuer: "https://issuer.test/"), "Its issuer is \"https://issuer.test/\", and security.oauth.issuer is \"https://issuer.test\"."),
            (Token(fromMinutes: -9, toMinutes: -1), "It expired at 2026-01-01T11:59:00Z, and the broker's clock says 2026-01-01T12:00:00Z."),
            (Token(fromMinutes: 5), "It is valid from 2026-01-01T12:05:00Z, and the broker's clock says 2026-01-01T12:00:00Z."),
            (Token(subject: null), "Its claim \"sub\" names no user (security.oauth.user_claim). Its subject is \"\"."),
            (Token(other, "two"), "Its key \"two\" is not among those of security.oauth.keys: \"one\"."),
            (Token(other), "Its signature was not made with the issuer's key \"one\"."),
            (Token(audience: new string('a', 9000)), $"Its audience is \"{new string('a', 100)}…\", and security.oauth.audience is \"flymq\"."),
            ("opaque", "It is no signed JWT."),
        ];
        foreach (var (token, cause) in cases)
        {
            Assert.Equal(cause, (await CheckAsync(_tokens, IPAddress.Loopback, token)).Refusal);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_operator_learns_user_and_cause_whether_or_not_the_client_confirms_the_refusal(bool confirms)
    {
        var failures = new Failures();
        var authenticator = new Authenticator(new SaslOptions { Mechanisms = [SaslOptions.Bearer] }, () => Some.Image(), failures, length => new byte[length], TimeProvider.System, _tokens);
        var session = new SaslSession(authenticator, 1, "clients", new IPEndPoint(IPAddress.Loopback, 1));
        session.TryBegin(SaslOptions.Bearer, null);
        await session.NextAsync(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {Token(audience: "account")}\u0001\u0001"), null, CancellationToken.None);
        if (confirms)
        {
            // A stranger learns nothing of the configuration.
            Assert.Equal("Authentication failed: the token is not accepted.", (await session.NextAsync(new byte[] { 1 }, null, CancellationToken.None)).Step.Failure);
        }

        session.End(null);

        const string reason = "Authentication failed: the token is not accepted. Its audience is \"account\", and security.oauth.audience is \"flymq\".";
        Assert.Equal([("anna", reason)], failures.All);
        Assert.Equal(reason, session.Failure);
    }

    [Theory]
    [InlineData("")]
    [InlineData("""{ "keys": [] }""")]
    [InlineData("""{ "error": "temporarily_unavailable" }""")]
    public async Task While_the_issuer_gives_no_keys_the_old_ones_stay_and_a_token_with_a_new_one_may_try_again(string answer)
    {
        var next = Other;
        Assert.Equal("anna", await UserOfAsync(Token()));
        _keys = answer;
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.True((await CheckAsync(_tokens, IPAddress.Loopback, Token(next, "two"))).LacksKeys);
        Assert.False((await CheckAsync(_tokens, IPAddress.Loopback, Token(next, "two", audience: "other"))).LacksKeys);
        Assert.Equal("anna", await UserOfAsync(Token()));
        Assert.Single(_failures);

        _keys = KeySet(("two", next));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("anna", await UserOfAsync(Token(next, "two")));
        Assert.True(await CheckAsync(_tokens, IPAddress.Loopback, Token()) is { User: null, LacksKeys: false });
    }

    [Theory]
    [InlineData("iss", "https://issuer.test")]
    [InlineData("exp", null)]
    [InlineData("email", null)]
    public async Task Another_claim_can_name_the_user_if_it_is_a_text(string claim, string? user)
    {
        var options = new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq", UserClaim = claim };
        Assert.Equal(user, (await CheckAsync(new BearerTokens(options, _ => Task.FromResult(_keys), _failures.Add, _time), IPAddress.Loopback, Token())).User);
    }

    [Theory]
    [InlineData("admin")]
    [InlineData("ANONYMOUS")]
    public async Task A_token_names_a_user_of_the_broker_only_if_that_is_allowed(string user)
    {
        var refused = await CheckAsync(_tokens, IPAddress.Loopback, Token(subject: user));
        Assert.Null(refused.User);
        Assert.Contains("set security.oauth.allow_built_in_users", refused.Refusal, StringComparison.Ordinal);

        var options = new BearerOptions { Issuer = "https://issuer.test", Audience = "flymq", AllowBuiltInUsers = true };
        Assert.Equal(user, (await CheckAsync(new BearerTokens(options, _ => Task.FromResult(_keys), _failures.Add, _time), IPAddress.Loopback, Token(subject: user))).User);
    }

    private sealed class Failures : IAuthenticationObserver
    {
        public List<(string? User, string Reason)> All { get; } = [];

        public void Succeeded(Login login, bool isRenewal) => Assert.Fail("The login has succeeded.");

        public void Failed(Login login, string reason) => All.Add((login.User, reason));

        public void LoggedOut(Login login) => Assert.Fail("Nobody was logged in.");
    }

    /// <summary>Holds a check in its turn, where it asks for the date.</summary>
    private sealed class HeldTime : TimeProvider
    {
        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();

        public override DateTimeOffset GetUtcNow()
        {
            Asked.TrySetResult();
            Released.Task.Wait();
            return Now;
        }
    }
}
