namespace FlyMQ.Broker.Limits;

/// <summary>
/// Counts what the connections of all clients take together: their objects, the blocks that they receive into and send from, the answers of started produces, and the partitions that
/// fetches watch while they wait. Safe to use from any thread.
/// </summary>
/// <remarks>
/// Nobody waits for this memory. While it is short, connections receive and send in small pieces. So each of them takes little more, however many there are and however fast their clients are.
/// Clients that hold blocks without need are disconnected then, until there is memory again. When it is full, new connections are refused.
/// <para>Large requests and responses are not counted, because they have a limit of their own.</para>
/// </remarks>
public sealed class ConnectionMemory(long limit, RequestMemory requests, WorkLimits? work = null)
{
    /// <summary>About what a connection takes while its client does nothing.</summary>
    public const int BytesOfConnection = 16 << 10;

    /// <summary>About what its encryption takes in addition while it is busy. Most of that is buffers of OpenSSL.</summary>
    public const int BytesOfEncryption = 96 << 10;

    /// <summary>About the most that its TLS handshake takes on top, until it is over. OpenSSL reserves what a message announces, before its bytes have arrived.</summary>
    public const int BytesOfHandshake = 256 << 10;

    private long _blocks;
    private long _others;
    private long _reserved;

    public ConnectionMemory(NetworkLimits limits, WorkLimits? work = null, MemoryGuard? guard = null)
        : this(
            limits.ConnectionMemoryBytes > 0 ? limits.ConnectionMemoryBytes : (work ?? WorkLimits.Plenty).ConnectionBytes,
            new RequestMemory(limits.RequestMemoryBytes) { MaxResponseBytes = work?.AnswerBytes ?? int.MaxValue, Guard = guard ?? MemoryGuard.None, Leftovers = work is { SharesProcess: true } ? Leftovers.Uncollected : new() },
            work)
    {
    }

    public RequestClaims Claims { get; } = new(requests.Guard, work ?? WorkLimits.Plenty);

    /// <inheritdoc cref="WorkLimits.SharesProcess"/>
    public bool SharesProcess { get; } = work is { SharesProcess: true };

    /// <summary>The threads for the long work of these connections.</summary>
    public BrokerThreads Threads { get; } = work is { SharesProcess: true } ? BrokerThreads.NewOwn() : BrokerThreads.OfProcess;

    public RequestBrake Brake { get; } = new(requests.Guard);

    public ProduceMemory Produces { get; } = new(limit / 2);

    /// <summary>The memory of large requests and responses.</summary>
    public RequestMemory Requests => requests;

    public long Limit => limit;

    /// <summary>Each connection counts with a small block at least, because it can take one at any moment. Otherwise a crowd of idle clients could fill the memory, and then send a few bytes each.</summary>
    public long Used => Math.Max(Blocks, Volatile.Read(ref _reserved)) + Volatile.Read(ref _others);

    /// <summary>At least half of the memory is free. Connections may keep what only makes them faster.</summary>
    public bool HasPlenty => Used <= LimitNow / 2;

    /// <summary>The blocks take more than half of what connections and waiting fetches leave to them.</summary>
    public bool IsShort => Blocks > (LimitNow - Volatile.Read(ref _others)) / 2;

    public bool IsFull => Used > limit;

    // Low memory only slows connections down. It keeps no client out, because it may be over in a second.
    private long LimitNow => requests.Guard.LimitNow(limit);

    // The blocks of large requests and responses are among the rented ones.
    private long Blocks => Math.Max(0, Volatile.Read(ref _blocks) - requests.Used);

    /// <summary>Whether one more connection would leave the memory below <see cref="IsFull"/>.</summary>
    public bool HasRoomForConnection(bool isEncrypted) =>
        Math.Max(Blocks, Volatile.Read(ref _reserved) + BlockPool.SmallBytes) + Volatile.Read(ref _others) + BytesOf(isEncrypted) <= limit;

    /// <summary>Called by the pool when a connection rents a block, and with less than nothing when it gives one back.</summary>
    public void AddBlock(int bytes) => Interlocked.Add(ref _blocks, bytes);

    /// <summary>Counts a connection that begins. Call <see cref="RemoveConnection"/> when it has ended.</summary>
    public void AddConnection(bool isEncrypted) => CountConnection(isEncrypted, 1);

    public void RemoveConnection(bool isEncrypted) => CountConnection(isEncrypted, -1);

    /// <summary>Adds what connections take apart from blocks. Call it with less than nothing when they take it no longer.</summary>
    public void Add(long bytes) => Interlocked.Add(ref _others, bytes);

    private static int BytesOf(bool isEncrypted) => BytesOfConnection + (isEncrypted ? BytesOfEncryption : 0);

    private void CountConnection(bool isEncrypted, int count)
    {
        Add(count * BytesOf(isEncrypted));
        Interlocked.Add(ref _reserved, count * BlockPool.SmallBytes);
    }
}
