namespace FlyMQ.Hosting.Options;

/// <summary>The address of a store.</summary>
/// <param name="mayNameAccount">It may have one folder, as Azure's emulator needs.</param>
public sealed class EndpointType(bool mayNameAccount) : OptionType<string?>
{
    public override OptionForm Form => OptionForm.Text;

    public override string Accepted =>
        mayNameAccount
            ? "https://HOST[:PORT][/ACCOUNT] or the same with http, without a login and without the container"
            : "https://HOST[:PORT] or http://HOST[:PORT], without a login and without the bucket";

    public override bool TryRead(string text, out string? value)
    {
        value = text.Length == 0 ? null : text;
        return value is null
            || (
                Uri.TryCreate(text, UriKind.Absolute, out var address)
                && address is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
                && address.Segments.Length <= (mayNameAccount ? 2 : 1)
            );
    }

    public override string Write(string? value) => value ?? "";

    // Other tools take the key in the address.
    public override string Shown(string text) => text.AsSpan().ContainsAny('@', '?') ? OptionEntry.Masked : text;
}
