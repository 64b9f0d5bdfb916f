namespace FlyMQ.Load.Compare;

/// <summary>From exec to the first acknowledged record, over a folder that has a topic. Then the memory that the broker holds when nothing happens.</summary>
internal sealed class StartCell(string name, string title, bool quick, Settings load) : Cell(name, title, quick)
{
    private const int Starts = 3;

    public override Figures Measure(Contestant contestant)
    {
        // Nothing else runs, so that a start may use the whole machine.
        using var broker = contestant.Another("0,1");
        var settings = contestant.On(broker, load);
        broker.StartUntilReady(settings, create: true);
        var readyMs = new List<double>();
        for (var start = 0; start < Starts; start++)
        {
            broker.Stop();
            readyMs.Add(broker.StartUntilReady(settings, create: false));
        }

        contestant.Interrupted.WaitHandle.WaitOne(TimeSpan.FromSeconds(settings.Seconds));
        readyMs.Sort();
        return new Figures { P50Ms = readyMs[Starts / 2], SlowestMs = readyMs[^1], ResidentMiB = broker.ResidentMiB };
    }
}
