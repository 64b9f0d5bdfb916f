using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Limits;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Producing;

/// <summary>
/// Decides where a batch is decompressed or compressed. The thread that has received it is the quickest place, but other clients wait for that thread. A batch's size does not tell how long it takes:
/// 200 bytes can take 5 ms. So the time is measured, and batches stay on that thread only while they take little of it. Otherwise they go to threads of their own, where each address has a line.
/// Safe to call from any thread.
/// </summary>
public sealed class CodecWork(TimeProvider time, WorkLimits limits)
{
    /// <summary>A larger batch never stays. One of this size takes 20 ms at most.</summary>
    private const int MaxStayingBytes = 32 << 10;

    /// <summary>After a batch that has stayed, none stays for so many times as long. So batches take a tenth of one core from the sockets' threads.</summary>
    private const int RestFactor = 10;

    /// <summary>A batch costs nothing up to this time. Other requests take as long, and changing threads would not be worth it.</summary>
    private static readonly TimeSpan Cheap = TimeSpan.FromMicroseconds(100);

    // One address can use all cores, but not all threads.
    private readonly WorkThreads _threads = new("flymq-codec", limits.CodecThreads);
    private readonly NetworkLines _lines = new(atOnce: Math.Min(limits.Cores, limits.CodecThreads / 2));
    private long _restsUntil = long.MinValue;

    /// <summary>True on one of the threads that do this work.</summary>
    public bool IsOnOwnThread => _threads.IsCurrent;

    /// <inheritdoc cref="WorkThreads.End"/>
    public void End() => _threads.End();

    /// <summary>Appends a batch that needs a codec.</summary>
    /// <param name="batchBytes">The size of the batch as it was sent.</param>
    /// <param name="networkOf">Asked when the batch has to wait in a line. Null from it means that the request must not wait.</param>
    /// <param name="state">Passed to both functions.</param>
    /// <param name="append">Does the work.</param>
    /// <param name="abandoned">Ends the wait in the line.</param>
    public async ValueTask<T> RunAsync<T, TState>(long batchBytes, TState state, Func<TState, IPAddress?> networkOf, Func<TState, T> append, CancellationToken abandoned)
    {
        var began = time.GetTimestamp();
        if (batchBytes <= MaxStayingBytes && began >= Volatile.Read(ref _restsUntil))
        {
            var result = append(state);
            if (time.GetElapsedTime(began) - Cheap is { Ticks: > 0 } costly)
            {
                Volatile.Write(ref _restsUntil, began + (long)(RestFactor * costly.TotalSeconds * time.TimestampFrequency));
            }

            return result;
        }

        var network = networkOf(state);
        if (network is not null)
        {
            await _lines.EnterAsync(network, abandoned).ConfigureAwait(false);
        }

        try
        {
            await _threads.EnterAsync();
            return append(state);
        }
        finally
        {
            if (network is not null)
            {
                _lines.Leave(network);
            }
        }
    }
}
