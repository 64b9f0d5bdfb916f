using System.Diagnostics;
using System.Security.Cryptography;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Hostile;

/// <summary>
/// A client that behaves: it writes a record, reads it back and compares every byte. With each large record it also asks a large question, because the broker works on those one
/// at a time. Rounds are due at fixed times, and their latency counts from then, so a broker that stands still for a second spoils thirty rounds and not one.
/// </summary>
internal sealed class HealthyClient : IDisposable
{
    private const string Topic = "healthy";
    private const int SmallRecord = 200, LargeRecord = 150_000, LargeEvery = 8;

    /// <summary>So many numbers of partitions are more than the 64 KiB from which on a request is large.</summary>
    private const int LargeQuestion = 17_000;

    /// <summary>Base offset, length and leader epoch: the broker stamps the first and the last of them.</summary>
    private const int StampedBytes = 16;

    // Slower than the rounds are on a busy machine. Otherwise each comes later than the one before, and the latency tells how long the row took.
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly RawConnection _connection;
    private int _rounds;
    private volatile bool _isOver;

    private HealthyClient(RawConnection connection) => _connection = connection;

    public static async Task<HealthyClient> ConnectAsync(int port)
    {
        var client = new HealthyClient(await RawConnection.OpenAsync(port, CancellationToken.None));
        // Creates the topic.
        await client.AskAsync(Frames.MetadataOf(0, Topic));
        while (await client.ProduceAsync(Frames.Batch([1])) is null)
        {
            await Task.Delay(Pace);
        }

        return client;
    }

    /// <summary>Returns when this client has done as many more rounds as bring small and large records, or has failed.</summary>
    public async Task WorksOnAsync()
    {
        for (var enough = Volatile.Read(ref _rounds) + LargeEvery + 1; Volatile.Read(ref _rounds) < enough && !_isOver;)
        {
            await Task.Delay(Pace);
        }
    }

    /// <summary>Works until <paramref name="beside"/> has ended.</summary>
    public async Task<Latencies> WorkWhileAsync(Task beside)
    {
        var latencies = new List<TimeSpan>();
        var clock = Stopwatch.StartNew();
        for (var due = TimeSpan.Zero; !beside.IsCompleted; due += Pace)
        {
            if (due - clock.Elapsed is { Ticks: > 0 } pause)
            {
                await Task.Delay(pause);
            }

            await WriteAndReadAsync();
            latencies.Add(clock.Elapsed - due);
        }

        return new Latencies(latencies);
    }

    public void Dispose()
    {
        _isOver = true;
        _connection.Dispose();
    }

    private async Task WriteAndReadAsync()
    {
        var isLarge = _rounds++ % LargeEvery == 0;
        var batch = Frames.Batch(RandomNumberGenerator.GetBytes(isLarge ? LargeRecord : SmallRecord));
        var offset = await ProduceAsync(batch);
        Assert.NotNull(offset);
        var fetched = new FrameReader(await AskAsync(Frames.FetchFrom(_rounds, Topic, 0, offset.Value)));
        // Throttle time, one topic, its name, one partition, its number.
        fetched.Skip(4 + 4).SkipString().Skip(4 + 4);
        Assert.Equal(0, fetched.Int16());
        // High watermark, last stable offset, no aborted transactions.
        fetched.Skip(8 + 8 + 4);
        var records = fetched.Bytes();
        Assert.Equal(offset, new FrameReader(records).Int64());
        Assert.True(records.AsSpan(StampedBytes).SequenceEqual(batch.AsSpan(StampedBytes)), $"the record at offset {offset} is another one than was written");
        if (isLarge)
        {
            await AskMuchAsync();
        }
    }

    /// <summary>Asks for the committed offset of the same partition again and again, which has a short answer.</summary>
    private async Task AskMuchAsync()
    {
        const short offsetFetch = 9;
        var question = Frames.Header(offsetFetch, 1, _rounds).String(Topic).Int32(1).String(Topic).Int32(LargeQuestion).Repeat(new byte[4], LargeQuestion).ToFrame();
        // One topic, its name, one partition, its number.
        var offset = new FrameReader(await AskAsync(question)).Skip(4).SkipString().Skip(4 + 4).Int64();
        Assert.Equal(-1, offset);
    }

    /// <returns>The record's offset; null while the partition has no leader.</returns>
    private async Task<long?> ProduceAsync(byte[] batch)
    {
        const int leaderNotThereYet = 3, notLeader = 6;
        var produced = new FrameReader(await AskAsync(Frames.ProduceTo(_rounds, Topic, 0, Frames.AcksAll, batch)));
        // One topic, its name, one partition, its number.
        produced.Skip(4).SkipString().Skip(4 + 4);
        var error = produced.Int16();
        Assert.True(error is 0 or leaderNotThereYet or notLeader, $"the healthy client's produce failed with error {error}");
        return error == 0 ? produced.Int64() : null;
    }

    /// <summary>The response behind its correlation id.</summary>
    private async Task<byte[]> AskAsync(byte[] frame)
    {
        using var limit = new CancellationTokenSource(Patience);
        try
        {
            await _connection.SendAsync(frame, limit.Token);
            return (await _connection.ReceiveAsync(limit.Token))[4..];
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"the healthy client got no answer within {Patience.TotalSeconds} s");
        }
    }
}

/// <summary>The latencies of a healthy client's rounds, each from the moment it was due.</summary>
internal sealed class Latencies(List<TimeSpan> all)
{
    public int Count => all.Count;

    public TimeSpan P99 { get; } = all.Order().ElementAt((int)(all.Count * 0.99));
}
