using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Network.Tls;

namespace FlyMQ.Hosting.Options;

/// <summary>What the loader may ask the machine, so that it stays pure.</summary>
/// <param name="Exists">Tells whether a file or folder is there.</param>
/// <param name="Resolve">Returns the addresses of a host name; none if it has none.</param>
public sealed record Surroundings(Func<string, bool> Exists, Func<string, IReadOnlyList<IPAddress>> Resolve)
{
    /// <summary>The default data folder of a user who may not have the machine's; null for any other.</summary>
    public string? OwnDataDir { get; init; }

    public static Surroundings None { get; } = new(_ => false, _ => []);

    public static Surroundings OfMachine { get; } =
        new(Path.Exists, AddressesOf)
        {
            SourceTowards = SourceOfRouteTo,
            NamesIn = NamesOfCertificate,
            MachineName = Environment.MachineName,
        };

    /// <summary>Returns this machine's address on its route to another; null if there is no route.</summary>
    public Func<IPAddress, IPAddress?> SourceTowards { get; init; } = _ => null;

    /// <summary>Returns the names of the first certificate in a file; null if it cannot be read.</summary>
    public Func<string, CertificateNames?> NamesIn { get; init; } = _ => null;

    /// <summary>The machine's host name, without its domain.</summary>
    public string MachineName { get; init; } = "";

    private static CertificateNames? NamesOfCertificate(string path)
    {
        try
        {
            return new CertificateNames(CertificateFiles.CertificatesOf(path)[0]);
        }
        catch (InvalidDataException)
        {
            // The start and "flymq config check" read the file again, and say what is wrong with it.
            return null;
        }
    }

    private static IPAddress? SourceOfRouteTo(IPAddress target)
    {
        try
        {
            // Connecting a datagram socket chooses the route, and sends nothing.
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, port: 1);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            // The loader asks for the address instead.
            return null;
        }
    }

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
