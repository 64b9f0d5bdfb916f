using System.Globalization;
using FlyMQ.Storage;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Divides the process' limit of open files among log files and connections. Without a free handle the runtime ends the process, so neither may take
/// the last one.
/// </summary>
/// <param name="LogFiles">Log files of segments; past it they are opened and closed in turn.</param>
/// <param name="Connections">The most connections of clients. Further ones are refused.</param>
public readonly record struct HandleShares(int LogFiles, int Connections)
{
    // The runtime's own, the journal, metadata, health checks and scrapes, and what is open for a moment: some two hundred, and as many again.
    private const ulong Rest = 384;

    // The rest is at most half of the limit. With less, connections to the ports for health and metrics could take the last handle.
    private const ulong MinLimit = 512;

    /// <summary>The most connections to the schema registry.</summary>
    public int RegistryConnections => Math.Clamp(Connections / 32, 8, 1024);

    /// <summary>The log files beside a registry. Its connections have as many again that wait, and as many that close.</summary>
    public int LogFilesBesideRegistry => Connections == int.MaxValue ? LogFiles : LogFiles - (3 * RegistryConnections);

    /// <param name="limit">The most there may be; null where it is not known.</param>
    /// <exception cref="StartException">The limit is too low.</exception>
    public static void RequireEnough(ulong? limit)
    {
        if (limit < MinLimit)
        {
            throw new StartException(string.Create(
                CultureInfo.InvariantCulture, $"The process may open {limit} files, and the broker needs at least {MinLimit}. Raise the hard limit (LimitNOFILE of systemd, ulimit -Hn)."));
        }
    }

    /// <param name="limit">The most there may be; null where it is not known.</param>
    public static HandleShares Of(ulong? limit)
    {
        if (limit is not { } handles)
        {
            return new HandleShares(LogStoreOptions.ManyLogFiles, int.MaxValue);
        }

        var half = (int)Math.Clamp((handles - Math.Min(Rest, handles / 2)) / 2, 1, int.MaxValue);
        return new HandleShares(half, half);
    }
}
