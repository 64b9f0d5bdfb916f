using System.Net;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Security.Bearer;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace FlyMQ.Security.Tests.Bearer;

public sealed class BearerTokensTests : IDisposable
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider _time = new(Now);
    private readonly RSA _key = RSA.Create(2048);
    private readonly BearerTokens _tokens;
    private readonly List<string> _failures = [];
    private string _keys;
    private int _reads;

    public BearerTokensTests()
    {
        _keys = KeySet(("one", _key));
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
            Claims = claims, AdditionalHeaderClaims = headers, SigningCredentials = new SigningCredentials(new RsaSecurityKey(key ?? _key) { KeyId = id }, SecurityAlgorithms.RsaSha256),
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
        keys.SetResult(KeySet(("two", _key)));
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
        using var other = RSA.Create(2048);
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
        Assert.Null(await UserOfAsync($"{forged}.{Base64UrlEncoder.Encode(HMACSHA256.HashData(_key.ExportSubjectPublicKeyInfo(), Encoding.ASCII.GetBytes(forged)))}"));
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
        using var next = RSA.Create(2048);
        Assert.Equal("anna", await UserOfAsync(Token()));
        _keys = KeySet(("one", _key), ("two", next));
        Assert.Null(await UserOfAsync(Token(next, "two")));
        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal("anna", await UserOfAsync(Token(next, "two")));
        Assert.Equal("anna", await UserOfAsync(Token()));
        Assert.Equal(2, _reads);

        _keys = "";
        _time.Advance(TimeSpan.FromMinutes(9));
        using var later = RSA.Create(2048);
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
        _keys = KeySet(("one", _key));
        Assert.Equal((false, true, ""), await LogInAsync(Token()));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal((true, false, ""), await LogInAsync(Token()));
        Assert.Equal((false, false, """{"status":"invalid_token"}"""), await LogInAsync(Token(audience: "other")));
    }

    public void Dispose() => _key.Dispose();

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
