namespace FlyMQ.Tiering;

/// <summary>The kinds of stores that can hold a bucket.</summary>
public enum StoreKind
{
    S3,
    Folder,
    Azure,
}

/// <summary>A place in a bucket as operators write it: <c>s3://BUCKET/PREFIX</c>, <c>azure://CONTAINER/PREFIX</c> or <c>file:///FOLDER</c>.</summary>
/// <param name="Name">The bucket's name, or the absolute path of a folder.</param>
/// <param name="Prefix">The folder of all keys, without slashes around it. Empty for the whole bucket, and for a folder.</param>
public sealed record BucketAddress(StoreKind Kind, string Name, string Prefix)
{
    public const int MaxPrefixLength = 256;

    private const int MaxLength = 1024;
    private const string Separator = "://";

    private static readonly string[] Schemes = ["s3", "file", "azure"];

    /// <summary>What a source in this bucket looks like, for messages.</summary>
    public string SourceForm => Of(Kind == StoreKind.Folder ? "CLUSTER_ID" : "PREFIX/CLUSTER_ID");

    /// <summary>Null for a text that is no address.</summary>
    public static BucketAddress? ParseOrNull(string text)
    {
        if (text.Length > MaxLength || text.Split(Separator, 2) is not [var scheme, var rest])
        {
            return null;
        }

        var (kind, parts) = ((StoreKind)Array.IndexOf(Schemes, scheme), rest.TrimEnd('/').Split('/'));
        if (kind == StoreKind.Folder)
        {
            return FolderOrNull(parts);
        }

        return kind >= 0 && Array.TrueForAll(parts, IsName) ? new(kind, parts[0], string.Join('/', parts[1..])) : null;
    }

    /// <summary>Whether a text can stand between two slashes of a key. A client would resolve dots, and so leave the bucket.</summary>
    public static bool IsName(string part) =>
        part is not ("" or "." or "..") && part.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <summary>The beginning of the keys at another address: empty, or with a slash at its end. Null outside this bucket.</summary>
    public string? KeysAtOrNull(BucketAddress other)
    {
        var (own, path) = ($"{Name}/", $"{other.Name}/{other.Prefix}".TrimEnd('/') + "/");
        return
            other.Kind == Kind
            && path.StartsWith(own, StringComparison.Ordinal)
            && path[own.Length..] is var keys
            && keys.Split('/', StringSplitOptions.RemoveEmptyEntries).All(IsName)
            ? keys
            : null;
    }

    /// <summary>The address of a whole key, or of the beginning of keys.</summary>
    public string Of(string key)
    {
        var name = Uri.EscapeDataString(Name).Replace("%2F", "/").Replace("%3A", ":");
        return $"{Schemes[(int)Kind]}{Separator}{name}/{key}";
    }

    public override string ToString() => Of(Prefix).TrimEnd('/');

    // RFC 8089 without a host: the path is absolute, and may have escapes such as %20.
    private static BucketAddress? FolderOrNull(string[] parts)
    {
        var names = parts[1..].Select(Uri.UnescapeDataString).ToList();
        return
            parts is ["", _, ..]
            && names.TrueForAll(name =>
                name is not ("" or "." or "..") && !name.Any(c => c == '/' || char.IsControl(c))
            )
            ? new(StoreKind.Folder, $"/{string.Join('/', names)}", "")
            : null;
    }
}
