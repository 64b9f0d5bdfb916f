using System.Collections.Concurrent;
using System.Diagnostics;
using FlyMQ.Base.Buffers;
using FlyMQ.Base.Files;

namespace FlyMQ.Load.Compare;

/// <summary>
/// The writes of FlyMQ's storage without a broker and without a network. One thread writes each MiB to a journal and flushes it. Another writes as many bytes to segment files, and may be 64 MiB
/// behind. The latencies are those of the journal's rounds.
/// </summary>
/// <param name="name">The cell's.</param>
/// <param name="title">The cell's.</param>
/// <param name="segments">One file gets pieces of a MiB past the page cache. More files get 128 KiB at a time through it, as much as the tails can gather for each of 1,000.</param>
internal sealed class BareCell(string name, string title, int segments) : Cell(name, title, quick: false)
{
    private const int RoundBytes = 1 << 20, SmallPieceBytes = 128 << 10, JournalRounds = 64, PiecesUnderWay = 32;

    public override bool IsOfBroker => false;

    public override Figures Measure(Contestant contestant) => ScratchSegments.Measure(contestant, segments, (folder, files) =>
    {
        using var journal = OsFiles.Instance.Open(Path.Combine(folder, "journal"), FileOpenMode.CreateNew, FileAccessHint.DirectDataSync);
        return Measure(contestant, journal, files);
    });

    private static Figures Measure(Contestant contestant, IFile journal, List<IFile> files)
    {
        using var memory = new HugePage();
        var round = memory.Span[..RoundBytes];
        Random.Shared.NextBytes(round);
        // A span cannot go to another thread, so the settler gets a copy.
        var tail = round.ToArray();
        // The broker's journal writes over old files, too.
        for (var i = 0; i < JournalRounds; i++)
        {
            journal.Write(round, (long)i * RoundBytes);
        }

        WarmMemory.Prepare(contestant);
        using var disk = new DiskWatch(contestant.Work);
        using var unsettled = new BlockingCollection<ReadOnlyMemory<byte>>(JournalRounds);
        using var settlerEnded = new CancellationTokenSource();
        var (began, cpuBefore, latencies) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime, new List<long>());
        var settling = Task.Factory.StartNew(
            () =>
            {
                try
                {
                    Settle(unsettled.GetConsumingEnumerable(), files);
                }
                finally
                {
                    settlerEnded.Cancel();
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            while (Stopwatch.GetElapsedTime(began).TotalSeconds < contestant.Plan.Seconds)
            {
                contestant.Interrupted.ThrowIfCancellationRequested();
                var before = Stopwatch.GetTimestamp();
                unsettled.Add(tail, settlerEnded.Token);
                journal.Write(round, (long)(latencies.Count % JournalRounds) * RoundBytes);
                latencies.Add(Stopwatch.GetTimestamp() - before);
            }
        }
        finally
        {
            unsettled.CompleteAdding();
            settling.GetAwaiter().GetResult();
        }

        var result = new Result(latencies.Count, [.. latencies.Order()]);
        var gigabytes = result.Records * RoundBytes / 1e9;
        return new Figures
        {
            MegabytesPerSecond = gigabytes * 1000 / Stopwatch.GetElapsedTime(began).TotalSeconds, P50Ms = result.LatencyMs(0.5), P99Ms = result.LatencyMs(0.99), SlowestMs = result.LatencyMs(1),
            CpuSecondsPerGigabyte = (Environment.CpuUsage.TotalTime - cpuBefore).TotalSeconds / gigabytes, Disk = disk.End(),
        };
    }

    private static void Settle(IEnumerable<ReadOnlyMemory<byte>> rounds, List<IFile> files)
    {
        var underWay = new Queue<(IFile File, long Position)>();
        var pieces = 0L;
        foreach (var round in rounds)
        {
            if (files.Count == 1)
            {
                if (!files[0].TryWriteDirect([round], pieces++ * RoundBytes))
                {
                    throw new IOException("The file system has no direct writes.");
                }

                continue;
            }

            for (var at = 0; at < RoundBytes; at += SmallPieceBytes, pieces++)
            {
                var (file, position) = (files[(int)(pieces % files.Count)], pieces / files.Count * SmallPieceBytes);
                file.Write(round.Span.Slice(at, SmallPieceBytes), position);
                file.StartWriteBack(position, SmallPieceBytes);
                underWay.Enqueue((file, position));
                if (underWay.Count > PiecesUnderWay)
                {
                    (file, position) = underWay.Dequeue();
                    file.AwaitWriteBack(position, SmallPieceBytes);
                    file.DropFromCache(position, SmallPieceBytes);
                }
            }
        }
    }
}
