using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Hosting.Options;

/// <summary>What the loader may ask the machine, so that it stays pure.</summary>
/// <param name="Exists">Tells whether a file or folder is there.</param>
/// <param name="Resolve">Returns the addresses of a host name; none if it has none.</param>
internal sealed record Surroundings(Func<string, bool> Exists, Func<string, IReadOnlyList<IPAddress>> Resolve)
{
    public static Surroundings None { get; } = new(_ => false, _ => []);

    public static Surroundings OfMachine { get; } = new(Path.Exists, AddressesOf);

    private static IReadOnlyList<IPAddress> AddressesOf(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host);
        }
        catch (Exception error) when (error is SocketException or ArgumentException)
        {
            // The loader names the host as a problem.
            return [];
        }
    }
}
