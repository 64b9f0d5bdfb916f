using System.Buffers.Text;
using FlyMQ.Tiering;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class AzureKeys
{
    public static readonly OptionSection Section = new(
        "tiering.azure",
        "A container of Azure's Blob Storage, which `tiering.url` names."
    );

    public static readonly OptionKey<string?> Account = Section.Key(
        "account",
        OptionalText("3 to 24 small letters and digits", text =>
            text.Length is >= 3 and <= 24 && text.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c))
        ),
        null,
        "The storage account. It must not have a hierarchical namespace."
    );

    public static readonly OptionKey<string?> AccountKey = Section.Key(
        "account_key",
        OptionalText("a key in Base64", text => Base64.IsValid(text)),
        null,
        "One of the account's keys. Other users of a machine can see flags, so prefer the variable.",
        secret: true
    );

    public static readonly OptionKey<string?> SasToken = Section.Key(
        "sas_token",
        OptionalText("the part of a signed address after the question mark", IsToken),
        null,
        "A shared access signature for the container, instead of a key. It has to allow reading, writing, deleting and listing.",
        secret: true
    );

    public static readonly OptionKey<string?> Endpoint = Section.Key(
        "endpoint",
        new EndpointType(mayNameAccount: true),
        null,
        "The account's address, if it is not https://ACCOUNT.blob.core.windows.net."
    );

    public static readonly OptionKey<string?> CertificateFile = Section.Key(
        "certificate_file",
        OptionalText("a file's path", text => !text.Contains('\0', StringComparison.Ordinal)),
        null,
        "The certificates, in PEM, that the endpoint is checked against, instead of those that the machine trusts."
    );

    public static BucketOptions Read(OptionValues values, BucketAddress address) =>
        new()
        {
            Kind = address.Kind,
            Name = address.Name,
            Prefix = address.Prefix,
            Account = values.Get(Account),
            AccountKey = values.Get(AccountKey),
            SasToken = values.Get(SasToken),
            Endpoint = values.Get(Endpoint) is { } endpoint ? new Uri(endpoint) : null,
            CertificateFile = values.Get(CertificateFile),
        };

    /// <summary>What the container lacks; null if nothing.</summary>
    public static string? ProblemOf(BucketOptions bucket) =>
        bucket switch
        {
            { Account: null } => $"needs its storage account; accepted: with {Account.Name}",
            _ when (bucket.AccountKey is null) == (bucket.SasToken is null) =>
                $"needs one kind of credentials; accepted: with the variable {AccountKey.EnvironmentName}, or {SasToken.EnvironmentName}",
            _ => null,
        };

    private static bool IsToken(string text) =>
        text.Contains("sig=", StringComparison.Ordinal)
        && text.TrimStart('?').All(letter => letter is > ' ' and <= '~' and not ('?' or '#'));
}
