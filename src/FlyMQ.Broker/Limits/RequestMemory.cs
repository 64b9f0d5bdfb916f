using System.Net;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Limits the memory of the large requests and responses of all connections together. A request is charged for the bytes that have arrived, not for its announced size. If there is no
/// room, its connection waits before it reads more. A response is charged before it is encoded. Safe to call from any thread.
/// </summary>
/// <remarks>
/// The requests of one address get only as much as remains free for others, which is half of the limit at most. They wait in a line of their own.
/// <para>
/// An ordinary request that had to wait gets room for all of its missing bytes at once. Room in pieces would be spread over all waiting requests, and none of them would finish.
/// This is the exception to charging only what has arrived, so the client must have sent a part of the request first.
/// </para>
/// <para>
/// One unfinished request at a time may pass these bounds, otherwise half-received requests could wait for one another for ever. The broker picks the first waiting request whose address has no fully received one. It
/// waits only while complete requests take more than the limit by themselves. While others wait, its client has one period for the rest of it (<see cref="TransferProgress"/>). A slow
/// client is disconnected then. If its request went to the end of the line, it would keep what it has taken past the limit, and the next one would take more.
/// </para>
/// <para>
/// Responses come on top of that, and take at most half of the limit, or a larger one goes alone. Requests and responses do not wait for one another. So clients that do not read stop no
/// requests, and clients that send slowly stop no responses.
/// </para>
/// <para>
/// A few slow clients can still take all of that. So requests and responses each have a reserve, of which an address gets only a share. A request takes room there for all of its missing bytes at once.
/// Otherwise half-received requests could fill the reserve too.
/// </para>
/// </remarks>
public sealed class RequestMemory(long limit)
{
    /// <summary>Waiting responses may be this part of the limit at most, because their objects take several times their bytes.</summary>
    private const int WaitingPart = 8;

    /// <summary>Each reserve is this part of the limit.</summary>
    private const int ReservePart = 8;

    /// <summary>An ordinary request or response has this part of the limit at most. No larger response uses a reserve.</summary>
    private const int OrdinaryPart = 64;

    /// <summary>A waiting request of up to this part of the limit gets all of its room at once. A larger one would hold up its line for too long.</summary>
    private const int WholePart = 32;

    /// <summary>It must have sent this part of its bytes. Otherwise a few bytes would hold megabytes.</summary>
    private const int SentPart = 16;

    private readonly Lock _lock = new();
    private readonly MemoryBudget _requestReserve = new(limit / ReservePart, takesLargerAlone: false), _responseReserve = new(limit / ReservePart, takesLargerAlone: false);
    private readonly Dictionary<IPAddress, Account> _accounts = [];

    /// <summary>The accounts that have waiting requests. The one that was served last is the last.</summary>
    private readonly LinkedList<Account> _waitingAccounts = [];
    private readonly LinkedList<Share> _waitingResponses = [];
    private Share? _passing;
    private int _waitingRequests;
    private long _requests;
    private long _responses;
    private long _waitingToAnswer;
    private long _complete;

    public long Used => Volatile.Read(ref _requests) + Volatile.Read(ref _responses) + _requestReserve.Held + _responseReserve.Held;

    public long Limit => limit;

    /// <inheritdoc cref="WorkLimits.AnswerBytes"/>
    public int MaxResponseBytes { get; init; } = int.MaxValue;

    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>Has the objects of large requests collected once they are answered.</summary>
    public Leftovers Leftovers { get; init; } = new();

    /// <summary>Lets connections handle costly requests one after the other.</summary>
    public RequestTurns Turns { get; } = new(limit);

    /// <summary>Requests and responses that wait for room.</summary>
    public int Waiting
    {
        get
        {
            lock (_lock)
            {
                return _waitingRequests + _waitingResponses.Count;
            }
        }
    }

    /// <summary>Whether requests are among those. Responses do not wait for requests.</summary>
    public bool HasWaitingRequests => Volatile.Read(ref _waitingRequests) > 0;

    /// <summary>Called when a large request begins to arrive. Dispose the share when the request's bytes are no longer needed.</summary>
    /// <param name="client">The client's network.</param>
    /// <param name="size">The size that the request announces.</param>
    public Share Begin(IPAddress client, int size = int.MaxValue)
    {
        lock (_lock)
        {
            if (!_accounts.TryGetValue(client, out var account))
            {
                _accounts[client] = account = new Account(client);
            }

            account.Shares++;
            return new Share(this, account) { Size = size };
        }
    }

    /// <summary>Waits until there is room for a large response. Dispose the share when the client has read the response.</summary>
    /// <param name="client">The client's network. Without it the response does not use the reserve.</param>
    /// <param name="mayWait">False if other clients' requests would wait with this response.</param>
    /// <exception cref="CloseConnectionException">The response is too large, or it finds no room and cannot wait.</exception>
    public async ValueTask<Share> HoldAsync(int bytes, IPAddress? client, CancellationToken cancellation, bool mayWait = true)
    {
        if (bytes > MaxResponseBytes)
        {
            throw new CloseConnectionException($"The response would have {bytes} bytes; the broker's memory allows {MaxResponseBytes}. Ask for less in one request.");
        }

        var share = new Share(this, account: null);
        try
        {
            await HoldAsync(share, bytes, client, mayWait).WaitAsync(cancellation).ConfigureAwait(false);
            return share;
        }
        catch
        {
            share.Dispose();
            throw;
        }
    }

    private Task HoldAsync(Share response, int bytes, IPAddress? client, bool mayWait)
    {
        lock (_lock)
        {
            if (_waitingResponses.Count == 0 && HasRoomFor(response, bytes))
            {
                Charge(response, bytes);
                return Task.CompletedTask;
            }

            if (client is not null && bytes <= limit / OrdinaryPart && (response.Reserved = _responseReserve.TryHold(bytes, client)) is not null)
            {
                return Task.CompletedTask;
            }

            return mayWait && (_waitingToAnswer == 0 || _waitingToAnswer + bytes <= limit / WaitingPart)
                ? BeginWaiting(response, bytes)
                : throw new CloseConnectionException($"No memory for a response of {bytes} bytes: too many large responses wait for their clients (network.request_memory_bytes).");
        }
    }

    private ValueTask GrowAsync(Share request, int bytes, CancellationToken cancellation)
    {
        Guard.Look();
        lock (_lock)
        {
            if (request.HasAllRoom)
            {
                return ValueTask.CompletedTask;
            }

            if (MayPass(request) || (request.Account!.Waiting.Count == 0 && HasRoomFor(request, bytes)))
            {
                Charge(request, bytes);
                return ValueTask.CompletedTask;
            }

            if (TryReserve(request))
            {
                return ValueTask.CompletedTask;
            }

            var granted = BeginWaiting(request, bytes);
            LetOnePass();
            return new ValueTask(granted.WaitAsync(cancellation));
        }
    }

    private void Complete(Share request)
    {
        lock (_lock)
        {
            EndPassing(request);
            request.IsComplete = true;
            CountComplete(request, request.Bytes);
            GrantWaiting();
        }
    }

    private bool HoldsUpAll(Share request)
    {
        lock (_lock)
        {
            return request == _passing && _waitingRequests > 0;
        }
    }

    private bool HoldsUpOtherAddresses(Share request)
    {
        lock (_lock)
        {
            return request.HoldsAny && _waitingAccounts.Count > (request.Account!.Place.List is null ? 0 : 1);
        }
    }

    private void End(Share share)
    {
        lock (_lock)
        {
            if (share.HasEnded)
            {
                return;
            }

            share.HasEnded = true;
            EndPassing(share);
            if (share.WaitingPlace.List is not null)
            {
                StopWaiting(share);
            }

            if (share.IsComplete)
            {
                CountComplete(share, -share.Bytes);
            }

            share.Reserved?.Dispose();
            Charge(share, -share.Bytes);
            if (share.Account is { } account && --account.Shares == 0)
            {
                _accounts.Remove(account.Network);
            }

            GrantWaiting();
        }
    }

    private void GrantWaiting()
    {
        GrantWaitingRequests();
        LetOnePass();
        while (_waitingResponses.First is { Value: var response } && HasRoomFor(response, response.Wanted))
        {
            Grant(response);
        }
    }

    private void GrantWaitingRequests()
    {
        // An account that is served goes to the end, and is looked at again there.
        for (var place = _waitingAccounts.First; place is not null;)
        {
            var (account, next) = (place.Value, place.Next);
            if (account.Waiting.First!.Value is var first && (TryMakeRoom(first) || TryReserve(first)))
            {
                Grant(first);
                next ??= account.Waiting.Count > 0 ? place : null;
            }

            place = next;
        }
    }

    private void LetOnePass()
    {
        var before = _passing;
        for (var place = _waitingAccounts.First; place is not null && _passing is null; place = place.Next)
        {
            // An address that has complete requests gets memory back without that.
            _passing = place.Value.Complete == 0 ? place.Value.Waiting.First!.Value : null;
        }

        if (_passing is { WaitingPlace.List: not null } && MayPass(_passing))
        {
            Grant(_passing);
        }

        if (_passing != before)
        {
            // Its bytes take no room from other addresses any more.
            GrantWaitingRequests();
        }
    }

    private bool TryMakeRoom(Share waiting)
    {
        var isWhole = waiting.Size <= limit / WholePart && waiting.Bytes + waiting.Wanted >= waiting.Size / SentPart;
        var wanted = isWhole ? Math.Max(waiting.Wanted, waiting.Size - waiting.Bytes) : waiting.Wanted;
        if (!HasRoomFor(waiting, wanted))
        {
            return false;
        }

        (waiting.Wanted, waiting.IsChargedInFull) = (wanted, isWhole);
        return true;
    }

    private bool TryReserve(Share request) =>
        MayReserve(request) && (request.Reserved = _requestReserve.TryHold(Math.Max(1, request.Size - request.Bytes), request.Account!.Network)) is not null;

    // An address that is full of large requests needs its reserve for ordinary ones. The end of a large request could take all of it, for as long as that request is handled.
    private bool MayReserve(Share request) => request.Size <= limit / OrdinaryPart || request.Account!.Held == request.Bytes;

    private void EndPassing(Share request) => _passing = _passing == request ? null : _passing;

    // Requests may arrive faster than they are handled.
    private bool MayPass(Share request) => request == _passing && _complete <= Guard.LimitNow(limit);

    // The passing request takes no room from other addresses, because its client may stall.
    private bool HasRoomFor(Share share, int bytes) => share.Account is { } account
        ? _requests - (_passing?.Bytes ?? 0) + account.Held + bytes <= Guard.LimitNow(limit)
        : _responses == 0 || _responses + bytes <= Guard.LimitNow(limit) / 2;

    private Task BeginWaiting(Share share, int bytes)
    {
        share.Wanted = bytes;
        share.Granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (share.Account is { } account)
        {
            _waitingRequests++;
            account.Waiting.AddLast(share.WaitingPlace);
            if (account.Place.List is null)
            {
                _waitingAccounts.AddLast(account.Place);
            }
        }
        else
        {
            _waitingToAnswer += bytes;
            _waitingResponses.AddLast(share.WaitingPlace);
        }

        return share.Granted.Task;
    }

    private void Grant(Share share)
    {
        StopWaiting(share);
        Charge(share, share.Reserved is null ? share.Wanted : 0);
        share.Granted!.SetResult();
    }

    private void StopWaiting(Share share)
    {
        share.WaitingPlace.List!.Remove(share.WaitingPlace);
        if (share.Account is not { } account)
        {
            _waitingToAnswer -= share.Wanted;
            return;
        }

        _waitingRequests--;
        _waitingAccounts.Remove(account.Place);
        if (account.Waiting.Count > 0)
        {
            _waitingAccounts.AddLast(account.Place);
        }
    }

    private void Charge(Share share, int bytes)
    {
        share.Bytes += bytes;
        share.Account?.Held += bytes;
        (share.Account is null ? ref _responses : ref _requests) += bytes;
    }

    private void CountComplete(Share request, int bytes)
    {
        _complete += bytes;
        request.Account!.Complete += bytes;
    }

    /// <summary>The large requests of one address. Its fields change under the lock of the memory.</summary>
    public sealed class Account
    {
        public Account(IPAddress network) => (Network, Place) = (network, new LinkedListNode<Account>(this));

        public IPAddress Network { get; }

        /// <summary>The account's place among those that wait.</summary>
        public LinkedListNode<Account> Place { get; }

        public LinkedList<Share> Waiting { get; } = [];

        public int Shares { get; set; }

        public long Held { get; set; }

        /// <summary>The part of <see cref="Held"/> whose requests have arrived.</summary>
        public long Complete { get; set; }
    }

    /// <summary>The bytes that one request or response holds. Its fields change under the lock of the memory. Disposing it twice is harmless.</summary>
    public sealed class Share : IDisposable
    {
        private readonly RequestMemory _memory;

        public Share(RequestMemory memory, Account? account)
        {
            (_memory, Account) = (memory, account);
            WaitingPlace = new LinkedListNode<Share>(this);
        }

        /// <summary>Null for a response, which wants its room at once, and holds its objects while it waits.</summary>
        public Account? Account { get; }

        public LinkedListNode<Share> WaitingPlace { get; }

        /// <summary>The room in a reserve, for all that is not among the <see cref="Bytes"/>.</summary>
        public MemoryBudget.Share? Reserved { get; set; }

        /// <summary>The <see cref="Bytes"/> include those that have not arrived yet.</summary>
        public bool IsChargedInFull { get; set; }

        /// <summary>The request will not wait for room again.</summary>
        public bool HasAllRoom => IsChargedInFull || Reserved is not null;

        /// <summary>The request has arrived. It is being handled, or waits until its client has read earlier answers.</summary>
        public bool IsComplete { get; set; }

        /// <summary>The size that a request announces.</summary>
        public int Size { get; init; }

        public bool HasEnded { get; set; }

        public int Bytes { get; set; }

        public bool HoldsAny => !HasEnded && (Bytes > 0 || Reserved is not null);

        public int Wanted { get; set; }

        public TaskCompletionSource? Granted { get; set; }

        /// <summary>Charges more received bytes to the request. Completes when more may be read.</summary>
        public ValueTask GrowAsync(int bytes, CancellationToken cancellation) => _memory.GrowAsync(this, bytes, cancellation);

        /// <summary>Others wait for memory, and this request is the only one that may go on without.</summary>
        public bool HoldsUpAll => _memory.HoldsUpAll(this);

        /// <summary>This request holds memory, and requests of other addresses wait for some.</summary>
        public bool HoldsUpOtherAddresses => _memory.HoldsUpOtherAddresses(this);

        /// <summary>All bytes are here. Another request may go on past the limit, unless too many complete ones hold memory.</summary>
        public void Complete() => _memory.Complete(this);

        public void Dispose() => _memory.End(this);
    }
}
