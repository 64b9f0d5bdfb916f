using System.Diagnostics;
using FlyMQ.Base.Buffers;
using FlyMQ.Base.Files;

namespace FlyMQ.Load.Compare;

/// <summary>
/// The journal's writes at a fixed rate, without a broker. Each round flushes all batches that are due, and a batch's latency begins when it was due. No broker that flushes before a consumer may read can
/// be quicker.
/// </summary>
internal sealed class BareRateCell(string name, string title, Settings load) : Cell(name, title, quick: false)
{
    private const int PageBytes = 4096, FileBytes = 64 << 20;

    public override bool IsOfBroker => false;

    public override Figures Measure(Contestant contestant) => ScratchSegments.Measure(contestant, 0, (folder, _) =>
    {
        using var journal = OsFiles.Instance.Open(Path.Combine(folder, "journal"), FileOpenMode.CreateNew, FileAccessHint.DirectDataSync);
        using var memory = new HugePage();
        Random.Shared.NextBytes(memory.Span);
        // The broker's journal writes over old files, too.
        for (var position = 0; position <= FileBytes; position += HugePage.Bytes)
        {
            journal.Write(memory.Span, position);
        }

        WarmMemory.Prepare(contestant, FixedRate.BytesOf(load with { Seconds = contestant.Plan.Seconds }));
        var result = new Result(0, [.. Write(contestant, journal, memory).Order()]);
        return new Figures { P50Ms = result.LatencyMs(0.5), P99Ms = result.LatencyMs(0.99), SlowestMs = result.LatencyMs(1) };
    });

    /// <returns>The latency of each batch.</returns>
    private List<long> Write(Contestant contestant, IFile journal, HugePage memory)
    {
        var (batchBytes, interval) = (load.BatchRecords * load.RecordBytes, Stopwatch.Frequency / FixedRate.BatchesPerSecond);
        var (dueAt, position, latencies) = (Stopwatch.GetTimestamp(), 0, new List<long>());
        while (latencies.Count < contestant.Plan.Seconds * FixedRate.BatchesPerSecond)
        {
            contestant.Interrupted.ThrowIfCancellationRequested();
            FixedRate.SleepUntil(dueAt);
            var batches = (int)Math.Min(1 + ((Stopwatch.GetTimestamp() - dueAt) / interval), HugePage.Bytes / batchBytes);
            var bytes = ((batches * batchBytes) + PageBytes - 1) & -PageBytes;
            journal.Write(memory.Span[..bytes], position);
            position = (position + bytes) % FileBytes;
            for (var flushedAt = Stopwatch.GetTimestamp(); batches > 0; batches--, dueAt += interval)
            {
                latencies.Add(flushedAt - dueAt);
            }
        }

        return latencies;
    }
}
