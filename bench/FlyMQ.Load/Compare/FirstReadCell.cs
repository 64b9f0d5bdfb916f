using System.Diagnostics;

namespace FlyMQ.Load.Compare;

/// <summary>One consumer that comes after the producers have run at full speed, and reads everything once. It shows what writing past the page cache costs.</summary>
internal sealed class FirstReadCell(string name, string title, bool quick, Settings load) : LoadCell(name, title, quick, load)
{
    private long _written;

    protected override void Fill(Settings settings)
    {
        var produce = new Produce(settings with { Seconds = settings.Seconds / 2, WarmupSeconds = 0 });
        produce.Run();
        _written = produce.Acknowledged;
        Verify(settings, _written, readBack: false);
    }

    protected override (Result Result, long Records) Load(Settings settings)
    {
        var (began, latencies) = (Stopwatch.GetTimestamp(), new List<long>());
        var (bytes, expected) = (new Consume(settings).ReadAll(latencies), _written / settings.BatchRecords * new ProduceFrame(settings).BatchBytes);
        latencies.Sort();
        return bytes == expected
            ? (new Result(_written, latencies) { Seconds = Stopwatch.GetElapsedTime(began).TotalSeconds }, _written)
            : throw new IOException($"{settings.Topic} has {bytes} bytes, {expected} were acknowledged.");
    }

    protected override void Verify(Settings settings, bool readBack)
    {
    }
}
