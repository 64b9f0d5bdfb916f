using System.Buffers.Text;
using System.Text;

namespace FlyMQ.Http;

/// <summary>Name and password of a request (RFC 7617).</summary>
public readonly record struct BasicCredentials(string User, ReadOnlyMemory<byte> Password)
{
    private const string Scheme = "Basic ";

    /// <summary>Null when the header has none.</summary>
    public static BasicCredentials? Read(string? authorization)
    {
        if (authorization is null || !authorization.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        var encoded = authorization.AsSpan(Scheme.Length).Trim();
        var bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(encoded.Length)];
        if (!Convert.TryFromBase64Chars(encoded, bytes, out var length) || bytes.AsSpan(0, length).IndexOf((byte)':') is not (>= 0 and var colon))
        {
            return null;
        }

        return new BasicCredentials(Encoding.UTF8.GetString(bytes, 0, colon), bytes.AsMemory(colon + 1, length - colon - 1));
    }
}
