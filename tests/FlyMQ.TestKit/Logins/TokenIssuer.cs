using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace FlyMQ.TestKit.Logins;

/// <summary>Signs tokens for the user <see cref="User"/>, as an identity provider does.</summary>
internal sealed class TokenIssuer : IDisposable
{
    public const string Name = "https://issuer.test", Audience = "flymq", User = "anna";

    private readonly RSA _key = RSA.Create(2048), _other = RSA.Create(2048);

    /// <summary>The public key as a key set (JWKS).</summary>
    public string Keys
    {
        get
        {
            var key = _key.ExportParameters(false);
            return $$"""{ "keys": [{ "kty": "RSA", "use": "sig", "kid": "one", "n": "{{Base64Url.EncodeToString(key.Modulus)}}", "e": "{{Base64Url.EncodeToString(key.Exponent)}}" }] }""";
        }
    }

    /// <param name="isRight">False for a token that somebody else has signed.</param>
    public string Token(bool isRight, int lifeSeconds = 600)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var claims = new JsonObject { ["iss"] = Name, ["aud"] = Audience, ["sub"] = User, ["scope"] = "kafka", ["iat"] = now, ["exp"] = now + lifeSeconds };
        var signed = $"{Encode("""{"alg":"RS256","typ":"JWT","kid":"one"}""")}.{Encode(claims.ToJsonString())}";
        return $"{signed}.{Base64Url.EncodeToString((isRight ? _key : _other).SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1))}";
    }

    public void Dispose()
    {
        _key.Dispose();
        _other.Dispose();
    }

    private static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
}
