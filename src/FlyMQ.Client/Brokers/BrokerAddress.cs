using System.Globalization;

namespace FlyMQ.Client.Brokers;

/// <summary>The host and port of a broker's listener.</summary>
public readonly record struct BrokerAddress(string Host, int Port)
{
    /// <summary>Reads a value of <c>bootstrap.servers</c>, such as <c>one:9092,[::1]:9092</c>.</summary>
    /// <exception cref="FormatException">The list is empty, or an entry is no address.</exception>
    public static BrokerAddress[] ParseList(string list) =>
        list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is [_, ..] entries
            ? Array.ConvertAll(entries, Parse)
            : throw new FormatException("There is no address. Write host:port, with commas between several.");

    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    private static BrokerAddress Parse(string entry)
    {
        var colon = entry.LastIndexOf(':');
        var host = entry[..Math.Max(colon, 0)];
        var isBracketed = host is ['[', .., ']'];
        host = isBracketed ? host[1..^1] : host;
        return
            ushort.TryParse(entry.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port > 0
            && Uri.CheckHostName(host) is var kind and not UriHostNameType.Unknown
            && isBracketed == (kind == UriHostNameType.IPv6)
            ? new BrokerAddress(host, port)
            : throw new FormatException($"\"{entry}\" is no address. Write host:port, with commas between several.");
    }
}
