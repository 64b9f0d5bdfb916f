using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Server.Running;

/// <summary>Names the listener that could not bind its address, the reason, and the key that changes it.</summary>
internal static class ListenFailures
{
    /// <summary>Null when <paramref name="error"/> is about something else.</summary>
    public static string? Explain(Exception error, BrokerOptions options)
    {
        for (var e = error; e is not null; e = e.InnerException)
        {
            if (e is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse or SocketError.AddressNotAvailable or SocketError.AccessDenied }
                || e.GetType().Name == "AddressInUseException")
            {
                // The exception does not say which address it is about, so each listener tries its own once more.
                var reasons = Listeners(options).Select(Reason).OfType<string>().ToList();
                return reasons.Count == 0 ? $"A listener could not bind its address: {error.Message}" : string.Join(" ", reasons);
            }
        }

        return null;
    }

    private static IEnumerable<Listener> Listeners(BrokerOptions options) =>
        options.Listeners.Select(l => new Listener($"the listener {l.Name}, {l.Address}", BrokerKeys.Listeners.Name, l.Address))
            .Concat(options.Health.Enabled ? [new Listener(HealthKeys.Listen.Name, HealthKeys.Listen.Name, options.Health.Listen)] : []);

    private static string? Reason(Listener listener)
    {
        var (title, flag, address) = listener;
        // ::1 of localhost may be missing on a machine; every other address is required.
        var errors = address.Addresses.Select((ip, i) => (Error: TryBind(ip, address.Port), Required: i == 0))
            .Where(t => t.Error is { } e && (t.Required || e != SocketError.AddressNotAvailable)).Select(t => t.Error).ToList();
        return errors.FirstOrDefault() switch
        {
            null => null,
            SocketError.AddressAlreadyInUse =>
                $"Port {address.Port} ({title}) is in use by another process: stop it, or choose another port with --{flag}.",
            SocketError.AddressNotAvailable =>
                $"This machine has no address {address.Host} ({title}): choose one that it has with --{flag}; the command \"ip address\" lists them.",
            SocketError.AccessDenied =>
                $"This user may not listen on port {address.Port} ({title}): ports below 1024 need root or CAP_NET_BIND_SERVICE. Choose another port with --{flag}.",
            { } other => $"{title} cannot be bound ({other}): choose another address with --{flag}.",
        };
    }

    private static SocketError? TryBind(IPAddress address, int port)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port));
            socket.Listen();
            return null;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode;
        }
    }

    private readonly record struct Listener(string Title, string Flag, ListenAddress Address);
}
