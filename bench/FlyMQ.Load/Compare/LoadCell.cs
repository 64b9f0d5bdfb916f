using System.Diagnostics;
using FlyMQ.Load.Cluster;

namespace FlyMQ.Load.Compare;

/// <summary>A load on the broker that stays, with a new topic for each run.</summary>
internal abstract class LoadCell(string name, string title, bool quick, Settings load) : Cell(name, title, quick)
{
    public sealed override Figures Measure(Contestant contestant)
    {
        var broker = contestant.Running;
        var settings = contestant.On(broker, load);
        var topic = new Topic(settings);
        topic.Create();
        Fill(settings);
        WarmMemory.Prepare(contestant, KnownBytes(settings));
        broker.AwaitIdle();

        var (began, cpuBefore) = (Stopwatch.GetTimestamp(), broker.CpuSeconds);
        var compilerBefore = CpuClock.CompilerSecondsOf(broker.ProcessId);
        var loadCpuBefore = Environment.CpuUsage.TotalTime;
        using var disk = new DiskWatch(contestant.Work);
        var (result, records) = Load(settings);
        var diskUse = disk.End();
        var loadShare = (Environment.CpuUsage.TotalTime - loadCpuBefore) / Stopwatch.GetElapsedTime(began);
        broker.AwaitIdle();
        var (seconds, cpuSeconds) = (Stopwatch.GetElapsedTime(began).TotalSeconds, broker.CpuSeconds - cpuBefore);
        var compilerSeconds = CpuClock.CompilerSecondsOf(broker.ProcessId) - compilerBefore;

        var figures = new Figures
        {
            MegabytesPerSecond = result.MegabytesPerSecond(settings), P50Ms = result.LatencyMs(0.5), P99Ms = result.LatencyMs(0.99), P999Ms = result.LatencyMs(0.999), SlowestMs = result.LatencyMs(1),
            CpuSecondsPerGigabyte = (cpuSeconds - compilerSeconds) / (records * settings.RecordBytes / 1e9), ResidentMiB = broker.ResidentMiB,
            Disk = diskUse, LoadShare = loadShare, CompilerPercent = contestant.Kind.IsFlyMQ ? null : 100 * compilerSeconds / cpuSeconds,
        };
        // A broker on one core cannot have used more time than there was. Linux counts in hundredths of a second.
        if (figures is not { MegabytesPerSecond: > 0, P50Ms: > 0 } || cpuSeconds <= 0 || cpuSeconds > seconds + 0.02)
        {
            throw new IOException($"These figures cannot be: {figures}, {cpuSeconds} CPU seconds in {seconds} s.");
        }

        Verify(settings, contestant.Plan.ReadBack);
        topic.Delete();
        return figures;
    }

    /// <summary>The bytes that the load will write. Null if that depends on the broker.</summary>
    protected virtual long? KnownBytes(Settings settings) => null;

    /// <summary>Writes what the load will read.</summary>
    protected virtual void Fill(Settings settings)
    {
    }

    /// <returns>The result, and the number of records of the whole run with its warm-up.</returns>
    protected abstract (Result Result, long Records) Load(Settings settings);

    /// <summary>Throws unless the topic has what was acknowledged.</summary>
    protected abstract void Verify(Settings settings, bool readBack);

    protected static void Verify(Settings settings, long acknowledged, bool readBack)
    {
        new Topic(settings).AwaitRecords(acknowledged);
        var expected = acknowledged / settings.BatchRecords * new ProduceFrame(settings).BatchBytes;
        if (readBack && new Consume(settings).ReadAll() is var bytes && bytes != expected)
        {
            throw new IOException($"{settings.Topic} has {bytes} bytes, {expected} were acknowledged.");
        }
    }
}
