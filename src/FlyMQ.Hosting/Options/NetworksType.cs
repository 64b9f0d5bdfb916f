using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Hosting.Options;

/// <summary>A list of IP addresses and networks.</summary>
public sealed class NetworksType : OptionType<IReadOnlyList<IPNetwork>>
{
    public override OptionForm Form => OptionForm.Text;

    public override char? Separator => ',';

    public override string Accepted => "IP addresses and networks, such as 127.0.0.1,::1,10.0.0.0/8; or nothing";

    public override bool TryRead(string text, out IReadOnlyList<IPNetwork> value)
    {
        var items = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        value = [.. items.Select(NetworkOf).OfType<IPNetwork>()];
        return value.Count == items.Length;
    }

    public override string Write(IReadOnlyList<IPNetwork> value) =>
        string.Join(',', value.Select(n => n.PrefixLength == BitsOf(n.BaseAddress) ? $"{n.BaseAddress}" : $"{n}"));

    private static int BitsOf(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;

    private static IPNetwork? NetworkOf(string text)
    {
        var host = text.Split('/')[0];
        // IPAddress also reads "10.1", "8080" and "[::1]:80", which are mistakes here.
        var isPlain =
            IPAddress.TryParse(host, out var address)
            && (host.Contains(':') ? !host.Contains('[') && !address.IsIPv4MappedToIPv6 : $"{address}" == host);
        return !isPlain ? null
            : host == text ? new IPNetwork(address!, BitsOf(address!))
            : IPNetwork.TryParse(text, out var network) ? network
            : null;
    }
}
