using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>A user of the cluster.</summary>
/// <param name="Credentials">At least one, and at most one of each mechanism, in the order of the mechanisms.</param>
public sealed record UserImage(string Name, ImmutableArray<ScramCredential> Credentials)
{
    /// <summary>The version of the first image with this user; 0 for a cluster's first users and those of a release. It tells the user from a deleted one of the same name.</summary>
    public long CreatedAt { get; init; }

    /// <summary>The id of the cluster whose user a mirror has copied. Null for one that was made or changed here.</summary>
    public string? CopiedFrom { get; init; }

    public ScramCredential? CredentialOrNull(ScramMechanism mechanism)
    {
        foreach (var credential in Credentials)
        {
            if (credential.Mechanism == mechanism)
            {
                return credential;
            }
        }

        return null;
    }
}
