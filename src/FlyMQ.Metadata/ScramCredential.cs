using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>
/// The data by which a password can be checked (RFC 5802). Neither the password nor its salted form is in it, so whoever reads it still has to guess the password.
/// </summary>
public sealed record ScramCredential(ScramMechanism Mechanism, int Iterations, ImmutableArray<byte> Salt, ImmutableArray<byte> StoredKey, ImmutableArray<byte> ServerKey)
{
    /// <summary>The broker has made it, with the others of the same password. It ends when a client sets a password for its user.</summary>
    public bool IsInitial { get; init; }
}
