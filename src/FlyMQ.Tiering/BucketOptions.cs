namespace FlyMQ.Tiering;

/// <summary>Where a bucket is, and how to log in to it.</summary>
public sealed record BucketOptions
{
    public StoreKind Kind { get; init; }

    /// <summary>The bucket's name, or a folder's path. Null without tiered storage.</summary>
    public string? Name { get; init; }

    /// <summary>The folder of all keys, without slashes around it. Empty for the whole bucket.</summary>
    public string Prefix { get; init; } = "flymq";

    public BucketAddress Address => new(Kind, Name ?? "", Prefix);

    /// <summary>Null for the address of AWS or Azure.</summary>
    public Uri? Endpoint { get; init; }

    public string? Region { get; init; }

    /// <summary>Whether requests to <see cref="Endpoint"/> name the bucket in their path, and not in the host's name.</summary>
    public bool UsesPathStyle { get; init; } = true;

    public string? AccessKeyId { get; init; }

    public string? SecretAccessKey { get; init; }

    public bool UsesPlatformCredentials { get; init; }

    /// <summary>The storage account at Azure.</summary>
    public string? Account { get; init; }

    public string? AccountKey { get; init; }

    /// <summary>A shared access signature, instead of <see cref="AccountKey"/>.</summary>
    public string? SasToken { get; init; }

    /// <summary>The authorities of <see cref="Endpoint"/>, in PEM. Null for those that the machine trusts.</summary>
    public string? CertificateFile { get; init; }

    // A record would print its secret.
    public override string ToString() => Address.ToString();
}
