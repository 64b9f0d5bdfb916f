using System.Net.Sockets;

namespace FlyMQ.Load.Compare;

/// <summary>A broker is killed under load and started again. Measures until it has acknowledged a record in every partition.</summary>
internal sealed class KillCell(string name, string title, bool quick, Settings load) : Cell(name, title, quick)
{
    private const double GoldenRatio = 0.618034;

    // How often each broker was killed.
    private readonly Dictionary<string, int> _kills = [];

    public override Figures Measure(Contestant contestant)
    {
        // The load needs the second core. So the broker has one, and it has one too when it starts again.
        using var broker = contestant.Another(Contestant.LoadedCore);
        var settings = contestant.On(broker, load);
        broker.StartUntilReady(settings, create: true);
        WarmMemory.Prepare(contestant);
        var produce = new Produce(settings with { Seconds = int.MaxValue });
        var running = Task.Run(produce.Run);
        var ended = Task.WaitAny([running], TimeSpan.FromSeconds(settings.Seconds * NextLength(contestant.Name))) == 0;
        broker.Kill();
        try
        {
            running.GetAwaiter().GetResult();
        }
        catch (Exception e) when (!ended && e is IOException or SocketException)
        {
            // That is how a load ends whose broker was killed.
        }

        var readyMs = broker.StartUntilReady(settings, create: false);
        using var connection = new Connection(settings.Bootstrap);
        if (new Topic(settings).Records(connection) is var records && !(records >= produce.Acknowledged))
        {
            throw new IOException($"{contestant.Name} has {records} records after it was killed, {produce.Acknowledged} were acknowledged.");
        }

        return new Figures { P50Ms = readyMs, ResidentMiB = broker.ResidentMiB, ReplayedMiB = broker.ReadMetric("flymq_storage_recovery_replayed_bytes") / (1 << 20) };
    }

    /// <summary>
    /// A factor for the load's length, from 1 to 2. A start takes longer the older the last checkpoint is, so each round kills at another point of that cycle. Multiples of the golden ratio spread evenly.
    /// </summary>
    private double NextLength(string broker) => 1 + ((_kills[broker] = _kills.GetValueOrDefault(broker) + 1) * GoldenRatio % 1);
}
