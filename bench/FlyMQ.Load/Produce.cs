using System.Buffers;
using System.Diagnostics;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Load;

/// <summary>Connections that keep a number of requests in flight, each with one batch for each of some partitions.</summary>
internal sealed class Produce(Settings settings)
{
    private long _acknowledged;

    /// <summary>Records that the broker has acknowledged so far, those of the warm-up included.</summary>
    public long Acknowledged => Interlocked.Read(ref _acknowledged);

    private int RequestRecords => settings.PartitionsPerRequest * settings.BatchRecords;

    public Result Run() => Result.Of(settings.Connections, RunConnection);

    private Result RunConnection(int index)
    {
        var leaders = settings.Leaders ?? [settings.Bootstrap];
        var leader = index % Math.Min(leaders.Count, settings.Partitions);
        using var connection = new Connection(leaders[leader]);
        var frame = new ProduceFrame(settings);
        var producer = settings.IsIdempotent ? new IdempotentProducer(connection, settings) : null;
        // Connections begin at different partitions, and each goes round all that its node leads.
        var led = (settings.Partitions - leader + leaders.Count - 1) / leaders.Count;
        var turns = Math.Max(1, led / settings.PartitionsPerRequest);
        var firstTurn = index * turns / settings.Connections;
        var inFlight = new Queue<long>();
        var latencies = new List<long>();
        var warm = Stopwatch.GetTimestamp() + (long)(settings.WarmupSeconds * Stopwatch.Frequency);
        var end = warm + (long)(settings.Seconds * Stopwatch.Frequency);
        var (requests, answers) = (0L, 0);
        for (var sent = 0; Stopwatch.GetTimestamp() is var now && now < end; sent++)
        {
            frame.PointTo(leader + ((firstTurn + sent) % turns * settings.PartitionsPerRequest * leaders.Count), producer);
            connection.Send(frame.Bytes, sent);
            if (settings.Acks == 0)
            {
                requests += now >= warm ? 1 : 0;
                continue;
            }

            inFlight.Enqueue(now);
            if (inFlight.Count == settings.InFlight)
            {
                TakeAnswer();
            }
        }

        // What is still in flight counts as latency, for a pause at the end is one too, but not as throughput.
        while (inFlight.Count > 0)
        {
            TakeAnswer();
        }

        return new Result(requests * RequestRecords, latencies);

        void TakeAnswer()
        {
            var answer = connection.Receive();
            var now = Stopwatch.GetTimestamp();
            // All answers are alike; decoding each would cost the machine more than the broker's work.
            if (answers++ < turns || answers % 256 == 0)
            {
                Check(answer);
            }

            Interlocked.Add(ref _acknowledged, RequestRecords);
            requests += now >= warm && now < end ? 1 : 0;
            if (inFlight.Dequeue() is var sentAt && sentAt >= warm)
            {
                latencies.Add(now - sentAt);
            }
        }
    }

    private static void Check(ReadOnlyMemory<byte> frame)
    {
        var response = Frame.ReadResponse<ProduceResponse>(new ReadOnlySequence<byte>(frame), ProduceFrame.Version, out _);
        foreach (var partition in response.Responses.SelectMany(t => t.PartitionResponses).Where(p => p.ErrorCode != ErrorCode.None))
        {
            throw new IOException($"Partition {partition.Index}: {partition.ErrorCode} {partition.ErrorMessage}");
        }
    }
}
