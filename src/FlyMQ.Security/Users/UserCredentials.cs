using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata;

namespace FlyMQ.Security.Users;

/// <summary>
/// Finds the credential of a user. An unknown user gets an invented one, which is always the same and which no password fits. So a client cannot find out which users exist.
/// </summary>
/// <param name="image">The newest metadata.</param>
public sealed class UserCredentials(Func<ClusterImage> image)
{
    /// <param name="mechanism">Null for the strongest that the user has.</param>
    /// <returns>The credential, and whether it is a real one.</returns>
    public (ScramCredential Credential, bool IsReal) Find(string user, ScramMechanism? mechanism)
    {
        var now = image();
        var known = now.UserOrNull(user);
        var credential = mechanism is { } wanted ? known?.CredentialOrNull(wanted) : known?.Credentials[^1];
        return credential is null ? (Invented(now, user, mechanism ?? ScramMechanism.Sha512), false) : (credential, true);
    }

    internal UserImage? UserOrNull(string user) => image().UserOrNull(user);

    private static ScramCredential Invented(ClusterImage image, string user, ScramMechanism mechanism)
    {
        var secret = image.Secret.AsSpan();
        var bytes = HMACSHA512.HashData(secret, Encoding.UTF8.GetBytes($"{mechanism}:{user}"));
        return new ScramCredential(
            mechanism, ScramHash.FewestIterations, [.. Encoding.ASCII.GetBytes(ScramText.Of(bytes))], [.. bytes.AsSpan(0, ScramHash.SizeOf(mechanism))], [.. ScramHash.Hmac(mechanism, secret, bytes)]);
    }
}
