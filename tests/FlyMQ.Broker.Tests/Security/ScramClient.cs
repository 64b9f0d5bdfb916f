using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Users;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>The client's side of SASL, step by step.</summary>
internal static class ScramClient
{
    /// <summary>Handshake and exchange with SCRAM-SHA-256.</summary>
    /// <returns>The last answer.</returns>
    public static async Task<SaslAuthenticateResponse> LogInAsync(this Client client, string user, string password)
    {
        Assert.Equal(ErrorCode.None, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" })).ErrorCode);
        var first = await client.AskAsync(new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(First(user)) });
        return first.ErrorCode != ErrorCode.None ? first : await client.AskAsync(new SaslAuthenticateRequest { AuthBytes = Final(user, password, Encoding.UTF8.GetString(first.AuthBytes)) });
    }

    public static async Task<SaslAuthenticateResponse> LogInPlainAsync(this Client client, string user, string password)
    {
        Assert.Equal(ErrorCode.None, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" })).ErrorCode);
        return await client.AskAsync(new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0{password}") });
    }

    public static string First(string user) => $"n,,n={user},r=nonce";

    public static byte[] Final(string user, string password, string answer)
    {
        var parts = answer.Split(',').ToDictionary(p => p[0], p => p[2..]);
        var salted = ScramHash.SaltedPassword(ScramMechanism.Sha256, Encoding.UTF8.GetBytes(password), Convert.FromBase64String(parts['s']), int.Parse(parts['i'], System.Globalization.CultureInfo.InvariantCulture));
        var key = HMACSHA256.HashData(salted, "Client Key"u8);
        var final = $"c=biws,r={parts['r']}";
        var signature = HMACSHA256.HashData(SHA256.HashData(key), Encoding.UTF8.GetBytes($"n={user},r=nonce,{answer},{final}"));
        return Encoding.UTF8.GetBytes($"{final},p={Convert.ToBase64String([.. key.Zip(signature, (a, b) => (byte)(a ^ b))])}");
    }
}
