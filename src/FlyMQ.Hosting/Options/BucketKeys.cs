using FlyMQ.Tiering;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class BucketKeys
{
    public static readonly OptionSection Section = new("tiering.s3", "A bucket at AWS, or in any store with S3's API.");

    private static readonly BucketOptions Defaults = new();

    public static readonly OptionKey<string?> Bucket = Section.Key(
        "bucket",
        OptionalText("a name of 3 to 255 letters, digits, '.', '_' and '-', without s3:// and without a folder", text =>
            text.Length is >= 3 and <= 255 && text.All(IsOfName)
        ),
        null,
        "The name of a bucket that exists. This key and the next are another way to write tiering.url."
    );

    public static readonly OptionKey<string> Prefix = Section.Key(
        "prefix",
        Text("up to 256 letters, digits, '.', '_' and '-', with '/' between folders; or nothing", IsPrefix),
        Defaults.Prefix,
        "The folder in that bucket."
    );

    public static readonly OptionKey<string?> Endpoint = Section.Key(
        "endpoint",
        new EndpointType(mayNameAccount: false),
        null,
        "The address of a store other than AWS."
    );

    public static readonly OptionKey<string?> Region = Section.Key(
        "region",
        OptionalText("a name such as eu-central-1", text => text.Length <= 64 && text.All(IsOfName)),
        null,
        "The bucket's region. AWS needs it. With an endpoint, the default is us-east-1."
    );

    public static readonly OptionKey<bool> PathStyle = Section.Key(
        "path_style",
        OptionTypes.Boolean,
        Defaults.UsesPathStyle,
        "Whether requests to the endpoint name the bucket in their path. Otherwise it is part of the host's name."
    );

    public static readonly OptionKey<string?> AccessKeyId = Section.Key(
        "access_key_id",
        OptionalText("a key's id, without spaces", IsOneWord),
        null,
        "The id of a static key."
    );

    public static readonly OptionKey<string?> SecretAccessKey = Section.Key(
        "secret_access_key",
        OptionalText("a key's secret, without spaces", IsOneWord),
        null,
        "The secret of that key. Other users of a machine can see flags, so prefer the variable.",
        secret: true
    );

    public static readonly OptionKey<bool> PlatformCredentials = Section.Key(
        "platform_credentials",
        OptionTypes.Boolean,
        false,
        "Whether the broker looks for credentials as AWS' tools do, instead of a static key: in the AWS_ variables, "
            + "a profile with keys, and the role of the pod, container or machine."
    );

    public static readonly OptionKey<string?> CertificateFile = Section.Key(
        "certificate_file",
        OptionalText("a file's path", text => !text.Contains('\0', StringComparison.Ordinal)),
        null,
        "The certificates, in PEM, that the endpoint is checked against, instead of those that the machine trusts."
    );

    public static BucketOptions Read(OptionValues values) =>
        values.Get(TieringKeys.Url) is { Kind: StoreKind.Azure } container
            ? AzureKeys.Read(values, container)
            : new()
            {
                Kind = values.Get(TieringKeys.Url)?.Kind ?? StoreKind.S3,
                Name = values.Get(TieringKeys.Url)?.Name ?? values.Get(Bucket),
                Prefix = values.Get(TieringKeys.Url)?.Prefix ?? values.Get(Prefix).Trim('/'),
                Endpoint = values.Get(Endpoint) is { } endpoint ? new Uri(endpoint) : null,
                Region = values.Get(Region),
                UsesPathStyle = values.Get(PathStyle),
                AccessKeyId = values.Get(AccessKeyId),
                SecretAccessKey = values.Get(SecretAccessKey),
                UsesPlatformCredentials = values.Get(PlatformCredentials),
                CertificateFile = values.Get(CertificateFile),
            };

    /// <summary>What a named bucket lacks; null if nothing.</summary>
    public static string? ProblemOf(OptionValues values) =>
        Read(values) switch
        {
            _ when values.Get(TieringKeys.Url) is not null
                    && (values.Get(Bucket) is not null || values.Get(Prefix) != Prefix.Default) =>
                $"names the bucket and its folder; accepted: without {Bucket.Name} and {Prefix.Name}",
            { Name: null } or { Kind: StoreKind.Folder } => null,
            { Kind: StoreKind.Azure } container => AzureKeys.ProblemOf(container),
            { Endpoint: null, Region: null } =>
                $"needs its place; accepted: with {Region.Name} for AWS, or with {Endpoint.Name}",
            { UsesPlatformCredentials: true, AccessKeyId: null, SecretAccessKey: null }
            or { UsesPlatformCredentials: false, AccessKeyId: not null, SecretAccessKey: not null } => null,
            { UsesPlatformCredentials: false, AccessKeyId: not null } =>
                $"needs the key's secret; accepted: with {SecretAccessKey.Name}, best as the variable {SecretAccessKey.EnvironmentName}",
            _ =>
                $"needs one kind of credentials; accepted: with {AccessKeyId.Name} and {SecretAccessKey.Name}, or with {PlatformCredentials.Name}",
        };

    private static bool IsOfName(char letter) => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-';

    private static bool IsOneWord(string text) => text.All(letter => letter is > ' ' and <= '~');

    private static bool IsPrefix(string text) =>
        text.Length <= BucketAddress.MaxPrefixLength
        && (text.Trim('/').Length == 0 || text.Trim('/').Split('/').All(BucketAddress.IsName));
}
