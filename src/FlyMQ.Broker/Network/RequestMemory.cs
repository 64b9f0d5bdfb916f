using System.Net;
using FlyMQ.Broker.Dispatch;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Limits the memory of the large requests and responses of all connections together. A request is charged for the bytes that have arrived, not for its announced size. If there is no
/// room, its connection waits before it reads more. A response is charged before it is encoded. Safe to call from any thread.
/// </summary>
/// <remarks>
/// The oldest unfinished request may pass the limit, otherwise half-received requests could wait for one another for ever. It waits only while the requests that are being handled
/// take more than the limit by themselves. While others wait, its client has one period for the rest of it (<see cref="TransferProgress"/>). A slow client is disconnected then. If its
/// request went to the end of the line, it would keep what it has taken past the limit, and the next one would take more.
/// <para>
/// Responses take at most half of the limit, or a larger one goes alone. They do not wait for requests, and requests always have the other half. So clients that do not read stop no
/// requests, and clients that send slowly stop no responses. Requests take at most the limit and two more requests. Responses come on top of that.
/// </para>
/// <para>
/// One address can take all of that, with slow readers or with requests that wait. So requests and responses of ordinary size have a reserve, of which each address gets only a share.
/// </para>
/// </remarks>
internal sealed class RequestMemory(long limit)
{
    /// <summary>Waiting responses may be this part of the limit at most, because their objects take several times their bytes.</summary>
    private const int WaitingPart = 8;

    /// <summary>The reserve is this part of the limit, and a request or response that uses it has this part of the reserve at most.</summary>
    private const int ReservePart = 8;

    private readonly Lock _lock = new();
    private readonly MemoryBudget _reserve = new(limit / ReservePart, takesLargerAlone: false);
    private readonly LinkedList<Share> _growing = [];
    private readonly LinkedList<Share> _waitingRequests = [], _waitingResponses = [];
    private long _requests;
    private long _responses;
    private long _waitingToAnswer;
    private long _handled;

    public long Used => Volatile.Read(ref _requests) + Volatile.Read(ref _responses) + _reserve.Held;

    public long Limit => limit;

    /// <summary>Has the objects of large requests collected once they are answered.</summary>
    public Leftovers Leftovers { get; } = new();

    /// <summary>Lets connections handle costly requests one after the other.</summary>
    public RequestTurns Turns { get; } = new(limit);

    /// <summary>Requests and responses that wait for room.</summary>
    public int Waiting
    {
        get
        {
            lock (_lock)
            {
                return _waitingRequests.Count + _waitingResponses.Count;
            }
        }
    }

    /// <summary>Whether requests are among those. Responses do not wait for requests.</summary>
    public bool HasWaitingRequests
    {
        get
        {
            lock (_lock)
            {
                return _waitingRequests.Count > 0;
            }
        }
    }

    /// <summary>Called when a large request begins to arrive. Dispose the share when the request's bytes are no longer needed.</summary>
    /// <param name="client">The client's network. Without it the request does not use the reserve.</param>
    /// <param name="size">The size that the request announces.</param>
    public Share Begin(IPAddress? client = null, int size = 0)
    {
        var share = new Share(this) { Client = MayUseReserve(size) ? client : null };
        lock (_lock)
        {
            _growing.AddLast(share.Place);
        }

        return share;
    }

    /// <summary>Waits until there is room for a large response. Dispose the share when the client has read the response.</summary>
    /// <param name="client">The client's network. Without it the response does not use the reserve.</param>
    /// <exception cref="CloseConnectionException">Too many other responses are waiting already.</exception>
    public async ValueTask<Share> HoldAsync(int bytes, IPAddress? client, CancellationToken cancellation)
    {
        // Not among those that grow: the oldest of them may pass the limit, and most often a response would be the only one.
        var share = new Share(this) { IsResponse = true, Client = MayUseReserve(bytes) ? client : null };
        try
        {
            await share.GrowAsync(bytes, cancellation).ConfigureAwait(false);
            return share;
        }
        catch
        {
            share.Dispose();
            throw;
        }
    }

    private ValueTask GrowAsync(Share share, int bytes, CancellationToken cancellation)
    {
        lock (_lock)
        {
            if ((share.Place == _growing.First && MayPassLimit) || (WaitingWith(share).Count == 0 && HasRoomFor(share, bytes)))
            {
                Charge(share, bytes);
                return ValueTask.CompletedTask;
            }

            if (share.Client is not null && _reserve.TryHold(bytes, share.Client) is { } reserved)
            {
                (share.Reserved ??= []).Add(reserved);
                share.ReservedBytes += bytes;
                return ValueTask.CompletedTask;
            }

            if (share.IsResponse && _waitingToAnswer > 0 && _waitingToAnswer + bytes > limit / WaitingPart)
            {
                throw new CloseConnectionException($"No memory for a response of {bytes} bytes: too many clients do not read theirs (network.request_memory_bytes).");
            }

            _waitingToAnswer += share.IsResponse ? bytes : 0;
            share.Wanted = bytes;
            share.Granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            WaitingWith(share).AddLast(share.WaitingPlace);
            return new ValueTask(share.Granted.Task.WaitAsync(cancellation));
        }
    }

    private void StopGrowing(Share share)
    {
        lock (_lock)
        {
            _growing.Remove(share.Place);
            GrantWaiting();
        }
    }

    private void GoOn(Share share)
    {
        lock (_lock)
        {
            _growing.AddLast(share.Place);
        }
    }

    private bool HoldsUpAll(Share share)
    {
        lock (_lock)
        {
            return share.Place == _growing.First && _waitingRequests.Count > 0;
        }
    }

    private void BeginHandling(Share share)
    {
        lock (_lock)
        {
            share.IsHandled = true;
            _handled += share.Bytes;
        }
    }

    private void End(Share share)
    {
        lock (_lock)
        {
            if (share.Place.List is not null)
            {
                _growing.Remove(share.Place);
            }

            if (share.WaitingPlace.List is not null)
            {
                StopWaiting(share);
            }

            share.Reserved?.ForEach(static reserved => reserved.Dispose());
            _handled -= share.IsHandled ? share.Bytes : 0;
            Charge(share, -share.Bytes);
            GrantWaiting();
        }
    }

    private void GrantWaiting()
    {
        if (MayPassLimit && _growing.First is { Value: { WaitingPlace.List: not null } oldest })
        {
            Grant(oldest);
        }

        GrantFirst(_waitingRequests);
        GrantFirst(_waitingResponses);
    }

    private void GrantFirst(LinkedList<Share> waiting)
    {
        while (waiting.First is { Value: var next } && HasRoomFor(next, next.Wanted))
        {
            Grant(next);
        }
    }

    private bool MayUseReserve(int bytes) => bytes <= limit / ReservePart / ReservePart;

    // Requests may arrive faster than they are handled.
    private bool MayPassLimit => _handled <= limit;

    private bool HasRoomFor(Share share, int bytes) => share.IsResponse
        ? _responses == 0 || _responses + bytes <= limit / 2
        : _requests + Math.Min(_responses, limit / 2) + bytes <= limit;

    private LinkedList<Share> WaitingWith(Share share) => share.IsResponse ? _waitingResponses : _waitingRequests;

    private void Grant(Share share)
    {
        StopWaiting(share);
        Charge(share, share.Wanted);
        share.Granted!.SetResult();
    }

    private void StopWaiting(Share share)
    {
        WaitingWith(share).Remove(share.WaitingPlace);
        _waitingToAnswer -= share.IsResponse ? share.Wanted : 0;
    }

    private void Charge(Share share, int bytes)
    {
        share.Bytes += bytes;
        (share.IsResponse ? ref _responses : ref _requests) += bytes;
    }

    /// <summary>The bytes that one request or response holds. Its fields change under the lock of the memory. Disposing it twice is harmless.</summary>
    internal sealed class Share : IDisposable
    {
        private readonly RequestMemory _memory;

        public Share(RequestMemory memory)
        {
            _memory = memory;
            Place = new LinkedListNode<Share>(this);
            WaitingPlace = new LinkedListNode<Share>(this);
        }

        public LinkedListNode<Share> Place { get; }

        public LinkedListNode<Share> WaitingPlace { get; }

        /// <summary>It wants its room at once, and holds the response's objects while it waits.</summary>
        public bool IsResponse { get; init; }

        /// <summary>The client's network; null if the share does not use the reserve.</summary>
        public IPAddress? Client { get; init; }

        /// <summary>The parts that are in the reserve. They are not among the <see cref="Bytes"/>.</summary>
        public List<MemoryBudget.Share>? Reserved { get; set; }

        public int ReservedBytes { get; set; }

        /// <summary>All bytes that were granted.</summary>
        public int Held => Bytes + ReservedBytes;

        /// <summary>The request is being handled, and gives its bytes back without any help of its client.</summary>
        public bool IsHandled { get; set; }

        public int Bytes { get; set; }

        public int Wanted { get; set; }

        public TaskCompletionSource? Granted { get; set; }

        /// <summary>Charges more received bytes to the request. Completes when more may be read.</summary>
        public ValueTask GrowAsync(int bytes, CancellationToken cancellation) => _memory.GrowAsync(this, bytes, cancellation);

        /// <summary>Others wait for memory, and this request is the only one that may go on without.</summary>
        public bool HoldsUpAll => _memory.HoldsUpAll(this);

        /// <summary>All bytes are here: the next oldest share may go on past the limit.</summary>
        public void StopGrowing() => _memory.StopGrowing(this);

        /// <summary>More bytes come after all, behind those of the requests that grow already.</summary>
        public void GoOn() => _memory.GoOn(this);

        /// <summary>The request waits for no earlier answers any more. Until then it depends on its client, who may not read them.</summary>
        public void BeginHandling() => _memory.BeginHandling(this);

        public void Dispose() => _memory.End(this);
    }
}
