using System.Diagnostics;
using System.Runtime.InteropServices;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Load;

/// <summary>
/// Sends batches at a fixed pace to one partition of a new topic, whatever the broker does, and measures until a consumer has it. The latency begins when the batch
/// should have been sent. So a pause of the broker counts for every batch that falls into it.
/// </summary>
internal sealed partial class FixedRate(Settings settings)
{
    public const int BatchesPerSecond = 1000;

    private const int ClockMonotonic = 1, AbsoluteTime = 1, MaxWaitMs = 500, LimitSeconds = 60;

    private readonly long _began = Stopwatch.GetTimestamp() + (Stopwatch.Frequency / 10);
    private readonly long _batches = BatchesOf(settings);

    /// <summary>Records that the broker has acknowledged.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>The bytes of all values of a run, with its warm-up.</summary>
    public static long BytesOf(Settings settings) => BatchesOf(settings) * settings.BatchRecords * settings.RecordBytes;

    public Result Run()
    {
        using var producer = new Connection(settings.Bootstrap);
        return Result.Of(3, role => role switch
        {
            0 => Send(producer),
            1 => TakeAnswers(producer),
            _ => Consume(),
        });
    }

    private Result Send(Connection producer)
    {
        var frame = new ProduceFrame(settings);
        for (var batch = 0; batch < _batches; batch++)
        {
            SleepUntil(DueAt(batch));
            producer.Send(frame.Bytes, batch);
        }

        return new Result(0, []);
    }

    private Result TakeAnswers(Connection producer)
    {
        for (var batch = 0; batch < _batches; batch++)
        {
            producer.Receive();
            Acknowledged += settings.BatchRecords;
        }

        return new Result(0, []);
    }

    private Result Consume()
    {
        using var connection = new Connection(settings.Bootstrap);
        var latencies = new List<long>();
        var end = _batches * settings.BatchRecords;
        for (var offset = 0L; offset < end;)
        {
            var partition = Load.Consume.Fetch(connection, settings.Topic, [new FetchRequest.FetchPartition { FetchOffset = offset, PartitionMaxBytes = 1 << 20 }], MaxWaitMs).Single();
            var now = Stopwatch.GetTimestamp();
            // The one producer sends in order, so that a record's offset tells when it was due.
            for (var (next, _) = Load.Consume.Walk(partition.Records, offset); offset < next; offset += settings.BatchRecords)
            {
                if (offset / settings.BatchRecords >= settings.WarmupSeconds * settings.BatchesPerSecond)
                {
                    latencies.Add(now - DueAt(offset / settings.BatchRecords));
                }
            }

            if (now > DueAt(_batches) + (LimitSeconds * Stopwatch.Frequency))
            {
                throw new IOException($"{settings.Topic} has {offset} of {end} records {LimitSeconds} s after the last one was due.");
            }
        }

        return new Result((long)latencies.Count * settings.BatchRecords, latencies);
    }

    private static long BatchesOf(Settings settings) => (long)((settings.WarmupSeconds + settings.Seconds) * settings.BatchesPerSecond);

    private long DueAt(long batch) => _began + (batch * (Stopwatch.Frequency / settings.BatchesPerSecond));

    // Thread.Sleep knows whole milliseconds only. Stopwatch is Linux's monotonic clock, in nanoseconds.
    public static void SleepUntil(long timestamp)
    {
        var time = new TimeSpec(timestamp / Stopwatch.Frequency, timestamp % Stopwatch.Frequency);
        while (Stopwatch.GetTimestamp() < timestamp)
        {
            _ = ClockNanosleep(ClockMonotonic, AbsoluteTime, time, 0);
        }
    }

    [LibraryImport("libc", EntryPoint = "clock_nanosleep")]
    private static partial int ClockNanosleep(int clock, int flags, in TimeSpec time, nint remaining);

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
