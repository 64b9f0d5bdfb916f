using System.Diagnostics;
using System.Runtime.InteropServices;
using FlyMQ.Files;

namespace FlyMQ.Load.Compare;

/// <summary>The disk without a broker: one thread appends pieces of 1 MiB to a file, each flushed, as the journal writes them. Its pauses are the disk's own.</summary>
internal sealed class DiskCell(string name, string title, bool quick) : Cell(name, title, quick)
{
    private const int PieceBytes = 1 << 20, PageBytes = 4096;

    public override bool IsOfBroker => false;

    public override unsafe Figures Measure(Contestant contestant)
    {
        var path = Path.Combine(contestant.Work, "disk");
        var piece = new Span<byte>(NativeMemory.AlignedAlloc(PieceBytes, PageBytes), PieceBytes);
        try
        {
            Random.Shared.NextBytes(piece);
            using var file = OsFiles.Instance.Open(path, FileOpenMode.CreateNew, FileAccessHint.DirectDataSync);
            WarmMemory.Prepare(contestant.Plan);
            var (began, latencies) = (Stopwatch.GetTimestamp(), new List<long>());
            while (Stopwatch.GetElapsedTime(began).TotalSeconds < contestant.Plan.Seconds)
            {
                contestant.Interrupted.ThrowIfCancellationRequested();
                var before = Stopwatch.GetTimestamp();
                file.Write(piece, (long)latencies.Count * PieceBytes);
                latencies.Add(Stopwatch.GetTimestamp() - before);
            }

            var result = new Result(latencies.Count, [.. latencies.Order()]);
            return new Figures
            {
                MegabytesPerSecond = result.Records * PieceBytes / 1e6 / Stopwatch.GetElapsedTime(began).TotalSeconds,
                P50Ms = result.LatencyMs(0.5), P99Ms = result.LatencyMs(0.99), SlowestMs = result.LatencyMs(1),
            };
        }
        finally
        {
            fixed (byte* memory = piece)
            {
                NativeMemory.AlignedFree(memory);
            }

            File.Delete(path);
        }
    }
}
