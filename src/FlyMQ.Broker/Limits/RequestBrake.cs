using System.Net;
using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Slows small requests down while the memory is exhausted. It is the last defence, for memory that no limit counts. Such memory is often kept by something that waits, and grows with
/// the bytes that clients send meanwhile. The brake refuses nothing, and each waiting address gets the same number of bytes. Safe to call from any thread.
/// </summary>
public sealed class RequestBrake(MemoryGuard guard)
{
    /// <summary>The bytes of one step are this part of the memory at first. That is 1.6 MiB a second of 512 MiB.</summary>
    private const int StepPart = 32_000;

    /// <summary>The rate halves whenever the excess grows by this part of the memory. The heap is full after about seven such parts.</summary>
    private const int HalvingPart = 64;

    /// <summary>The rate stays high enough for the heartbeats of some hundred consumers.</summary>
    private const int MaxHalvings = 6;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, Line> _lines = [];

    /// <summary>Whether the brake is for such a request. A large request claims its memory instead, and the tails limit what produces take.</summary>
    public static bool Slows(ApiKey api, long requestBytes) => api != ApiKey.Produce && requestBytes <= BlockPool.BlockBytes;

    /// <summary>Waits for the request's turn among those of its address, and then until the address has earned its bytes.</summary>
    /// <returns>False when the wait was cancelled.</returns>
    public async ValueTask<bool> TryPassAsync(long requestBytes, IPAddress client, CancellationToken cancellation)
    {
        var line = Enter(client);
        try
        {
            using var turn = await line.Turns.TryTakeAsync(requestBytes, client, cancellation).ConfigureAwait(false);
            while (turn is not null && line.EarnedBytes < requestBytes && guard.IsExhausted && !cancellation.IsCancellationRequested)
            {
                await Task.Delay(Step, guard.Time, CancellationToken.None).ConfigureAwait(false);
                line.EarnedBytes += BytesOfStep();
            }

            if (turn is null || cancellation.IsCancellationRequested)
            {
                return false;
            }

            line.EarnedBytes = Math.Max(0, line.EarnedBytes - requestBytes);
            return true;
        }
        finally
        {
            Leave(client, line);
        }
    }

    /// <summary>The bytes that one address earns in a step.</summary>
    private double BytesOfStep()
    {
        var ofAll = (guard.Limit / StepPart) >> (int)Math.Min(MaxHalvings, guard.ExcessBytes / (guard.Limit / HalvingPart));
        lock (_lock)
        {
            return Math.Max(1.0, ofAll) / _lines.Count;
        }
    }

    private Line Enter(IPAddress client)
    {
        lock (_lock)
        {
            var line = CollectionsMarshal.GetValueRefOrAddDefault(_lines, client, out _) ??= new Line();
            line.Requests++;
            return line;
        }
    }

    private void Leave(IPAddress client, Line line)
    {
        lock (_lock)
        {
            if (--line.Requests == 0)
            {
                _lines.Remove(client);
            }
        }
    }

    /// <summary>The waiting requests of one address.</summary>
    private sealed class Line
    {
        public Turns Turns { get; } = new();

        /// <summary>Touched under the brake's lock.</summary>
        public int Requests { get; set; }

        /// <summary>Only the request that has the turn touches this. What it leaves is for the next one, because a step is worth many heartbeats.</summary>
        public double EarnedBytes { get; set; }
    }
}
