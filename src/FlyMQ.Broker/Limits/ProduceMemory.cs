using System.Net;
using System.Runtime.InteropServices;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Limits the objects of produces with many partitions, from before their decoding until their answer is encoded. A request of 8 KB becomes 250 KB, and thousands may wait for the disk or for a codec.
/// Safe to call from any thread.
/// </summary>
/// <remarks>
/// The memory has two halves. The first is for produces that start at once. A client can keep that half for long, by not reading the answers before them. So nobody waits for it.
/// Produces wait for the second half, once their earlier answers are sent. There a produce waits for nothing that its own client can drag out: no line of its address, no heavy work and no
/// memory of responses. For such a wait it has to move to the first half (<see cref="ProduceRoom.TryStepAside"/>).
/// </remarks>
/// <param name="limit">The bytes of both halves.</param>
public sealed class ProduceMemory(long limit)
{
    /// <summary>A produce whose objects take up to this many bytes needs no room here. It has about forty partitions.</summary>
    public const int UncountedBytes = BlockPool.SmallBytes;

    /// <summary>An address has at most so many produces in the second half, because they pass its lines.</summary>
    private const int MaxPassingOfAddress = 4;

    private readonly Lock _lock = new();
    private readonly MemoryBudget _atOnce = new(limit / 2, takesLargerAlone: false);
    private readonly Line _ofAll = new(limit / 2);
    private readonly Dictionary<IPAddress, Line> _ofAddress = [];

    /// <summary>One address may hold a quarter of the second half. No produce counts for more, because a larger one also claims its memory from the guard.</summary>
    public long MaxOfAddress => limit / 8;

    /// <summary>Takes room in the first half, until the result is disposed.</summary>
    /// <returns>Null if there is none.</returns>
    public ProduceRoom? TryTake(long bytes, IPAddress client) => _atOnce.TryHold(Math.Min(bytes, MaxOfAddress), client) is { } share ? new ProduceRoom(share) : null;

    /// <summary>Waits for room in the second half, and holds it until the result is disposed. Addresses take turns.</summary>
    /// <returns>Null when the wait was cancelled.</returns>
    public async ValueTask<ProduceRoom?> TryWaitAsync(long bytes, IPAddress client, CancellationToken cancellation)
    {
        bytes = Math.Min(bytes, MaxOfAddress);
        var charged = Math.Max(bytes, MaxOfAddress / MaxPassingOfAddress);
        var line = Enter(client);
        var ofAddress = await line.TryHoldAsync(bytes, charged, client, cancellation).ConfigureAwait(false);
        if (ofAddress is not null && await _ofAll.TryHoldAsync(bytes, charged, client, cancellation).ConfigureAwait(false) is { } ofAll)
        {
            return new ProduceRoom(new SecondHalfShare(this, client, ofAddress, ofAll), () => _atOnce.TryHold(bytes, client)) { IsWanted = () => _ofAll.IsBlocked };
        }

        ofAddress?.Dispose();
        Leave(client);
        return null;
    }

    private Line Enter(IPAddress client)
    {
        lock (_lock)
        {
            var line = CollectionsMarshal.GetValueRefOrAddDefault(_ofAddress, client, out _) ??= new Line(MaxOfAddress);
            line.Requests++;
            return line;
        }
    }

    private void Leave(IPAddress client)
    {
        lock (_lock)
        {
            if (--_ofAddress[client].Requests == 0)
            {
                _ofAddress.Remove(client);
            }
        }
    }

    /// <summary>A budget and the requests that wait for it. A release wakes only the first of them.</summary>
    private sealed class Line(long limit)
    {
        private readonly Turns _turns = new();
        private readonly MemoryBudget _budget = new(limit);
        private volatile bool _isBlocked;

        /// <summary>The first request has found no room.</summary>
        public bool IsBlocked => _isBlocked;

        /// <summary>The requests of an address that wait or hold room. Touched under the lock.</summary>
        public int Requests { get; set; }

        public async ValueTask<MemoryBudget.Share?> TryHoldAsync(long bytes, long charged, IPAddress client, CancellationToken cancellation)
        {
            using var turn = await _turns.TryTakeAsync(bytes, client, cancellation).ConfigureAwait(false);
            while (!cancellation.IsCancellationRequested)
            {
                var released = _budget.NextRelease;
                if (_budget.TryHold(charged) is { } share)
                {
                    return share;
                }

                _isBlocked = true;
                await released.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                _isBlocked = false;
            }

            return null;
        }
    }

    /// <summary>Disposing it twice is harmless.</summary>
    private sealed class SecondHalfShare(ProduceMemory memory, IPAddress client, IDisposable ofAddress, IDisposable ofAll) : IDisposable
    {
        private ProduceMemory? _memory = memory;

        public void Dispose()
        {
            ofAll.Dispose();
            ofAddress.Dispose();
            Interlocked.Exchange(ref _memory, null)?.Leave(client);
        }
    }
}
