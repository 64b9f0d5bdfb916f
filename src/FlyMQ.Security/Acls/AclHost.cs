using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>The clients that a rule is for: those at one address, those in one network, or all.</summary>
public readonly record struct AclHost
{
    private const int IPv4Bits = 32, IPv6Bits = 128;

    private readonly IPAddress? _address;
    private readonly IPNetwork? _network;

    private AclHost(IPAddress? address, IPNetwork? network) => (_address, _network) = (address, network);

    /// <summary>Stands for a client that may be at any address. Only rules for all allow it something, and every rule that denies applies. Compared by reference.</summary>
    public static IPAddress Unknown { get; } = new(0L);

    /// <summary>The key that hosts are sorted by. Every client that matches has this <see cref="KeyOf"/>. A few others have it too, because it leaves out the version of IP and the zone.</summary>
    internal (int FreeBits, UInt128 Prefix) Key =>
        _network is { BaseAddress: var first, PrefixLength: var length } ? KeyOf(first, (first.AddressFamily == AddressFamily.InterNetwork ? IPv4Bits : IPv6Bits) - length)
        : _address is null ? (IPv6Bits, 0)
        : KeyOf(_address, freeBits: 0);

    /// <summary>Reads <c>*</c>, an address, or a network such as <c>10.0.0.0/8</c>.</summary>
    /// <returns>Null for other text, such as a name. It never matches a client, as in Kafka.</returns>
    public static AclHost? Parse(string host)
    {
        if (host == AclRule.Wildcard)
        {
            return default(AclHost);
        }

        if (host.Split('/') is [var first, var bits])
        {
            return NetworkOf(first, bits) is { } network ? new AclHost(null, network) : null;
        }

        return IPAddress.TryParse(host, out var address) && (host.Contains(':') || address.ToString() == host) ? new AclHost(address, null) : null;
    }

    /// <summary>Allocates nothing.</summary>
    /// <param name="client">An IPv4 address as such, not mapped to IPv6.</param>
    public bool Matches(IPAddress client) => _network is { } network ? network.Contains(client) : _address is null || _address.Equals(client);

    /// <summary>The <see cref="Key"/> of the network around an address whose last <paramref name="freeBits"/> bits may differ.</summary>
    internal static (int FreeBits, UInt128 Prefix) KeyOf(IPAddress address, int freeBits)
    {
        Span<byte> bytes = stackalloc byte[IPv6Bits / 8];
        address.TryWriteBytes(bytes, out var length);
        var number = length == bytes.Length ? BinaryPrimitives.ReadUInt128BigEndian(bytes) : BinaryPrimitives.ReadUInt32BigEndian(bytes);
        return (freeBits, freeBits == IPv6Bits ? 0 : number >> freeBits);
    }

    private static IPNetwork? NetworkOf(string address, string bits)
    {
        if ((address.Contains(':') ? IPv6Of(address) : IPv4Of(address)) is not { } bytes || NumberOf(bits) is not { } length || length > 8 * bytes.Length)
        {
            return null;
        }

        // Any address of a network may stand for it.
        for (int bit = length; bit < 8 * bytes.Length; bit++)
        {
            bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
        }

        return new IPNetwork(new IPAddress(bytes), length);
    }

    // Kafka reads four decimal numbers. IPAddress would also take fewer, and 010 for 8.
    private static byte[]? IPv4Of(string text) =>
        text.Split('.').Select(NumberOf).ToArray() is [{ } a, { } b, { } c, { } d] ? [a, b, c, d] : null;

    // No client has a mapped address, so such a network would deny nobody.
    private static byte[]? IPv6Of(string text) =>
        IPAddress.TryParse(text, out var address) && address is { AddressFamily: AddressFamily.InterNetworkV6, IsIPv4MappedToIPv6: false } ? address.GetAddressBytes() : null;

    private static byte? NumberOf(string text) => byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
