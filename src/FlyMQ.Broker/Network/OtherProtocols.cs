using System.Buffers.Binary;

namespace FlyMQ.Broker.Network;

/// <summary>Recognizes clients that have come to the wrong kind of port, by their first bytes.</summary>
internal static class OtherProtocols
{
    private const byte TlsHandshake = 22;
    private const byte TlsMajorVersion = 3;

    /// <param name="size">The four bytes that were taken for the size of a request.</param>
    /// <returns>The client's mistake; null if the bytes show none.</returns>
    public static string? Explain(int size)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, size);
        if (bytes is [TlsHandshake, TlsMajorVersion, ..])
        {
            return "The client begins a TLS handshake, and this listener has no TLS. "
                + "Compare the client's security.protocol with the broker's security.protocols.";
        }

        return bytes.SequenceEqual("GET "u8) || bytes.SequenceEqual("POST"u8) || bytes.SequenceEqual("HEAD"u8)
            ? "The client speaks HTTP, and this listener is for Kafka's clients. "
                + "Metrics, health checks and the admin API have ports of their own."
            : null;
    }

    /// <param name="first">The first byte that a listener with TLS has received.</param>
    /// <returns>The client's mistake; null if the byte shows none.</returns>
    public static string? ExplainOnTls(byte first) =>
        first switch
        {
            // The size of a first request is far below 16 MiB.
            0 => "the client sends a request without TLS, and this listener has TLS. "
                + "Compare the client's security.protocol with the broker's security.protocols.",
            >= (byte)'A' and <= (byte)'Z' => "the client speaks HTTP without TLS, and this listener has TLS.",
            _ => null,
        };
}
