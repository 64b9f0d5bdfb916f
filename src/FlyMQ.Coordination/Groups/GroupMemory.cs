using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups;

/// <summary>
/// A bound on the memory that all groups of a node take for one purpose: for their members, their committed offsets, or their decoded assignments. Every shard counts its own groups here. Safe to use from any thread.
/// </summary>
/// <remarks>
/// One client can fill the memory for a long time. So each group is charged to a payer, the host that began it, and payers that hold little share a reserve above the limit.
/// </remarks>
/// <param name="limit">The bytes of all groups together.</param>
/// <param name="refused">Is told whenever there is no room. Clients only get an error that they retry, so somebody has to tell the operator.</param>
public sealed class GroupMemory(long limit, Action? refused = null)
{
    /// <summary>The multiple of the limit that running groups and the reserve may take together. No request gets memory beyond it.</summary>
    public const double LimitsWithReserve = KnownLimits + (1.0 / ReservePart);

    /// <summary>The same for a memory in which every claim is <see cref="MemoryClaim.New"/>.</summary>
    public const double NewLimitsWithReserve = 1 + (1.0 / ReservePart);

    private const int KnownLimits = 2;

    /// <summary>The reserve is this part of the limit.</summary>
    private const int ReservePart = 4;

    /// <summary>A payer holds little up to this part of the limit.</summary>
    private const int LittlePart = 64;

    /// <summary>The most memory that a byte of a shard's log can take. The worst case is a group with one offset and the shortest names: about 3,200 bytes for a record of 43.</summary>
    private const int BytesPerLogByte = 80;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _ofPayer = new(StringComparer.Ordinal);
    private long _used;
    private long _expected;
    private long _ofSmallPayers;

    public long Limit => limit;

    /// <summary>The multiple of the limit at which the reserve ends.</summary>
    public double Ceiling { get; init; } = LimitsWithReserve;

    public long Used => Volatile.Read(ref _used);

    /// <summary>Nine tenths of the limit are taken, or more.</summary>
    public bool IsNearlyFull => Used >= limit - (limit / 10);

    /// <summary>The payer for a client's host, which is written as in Kafka: a slash and the address. A machine with IPv6 can choose among the addresses of its /64.</summary>
    public static string PayerOf(string host) =>
        IPAddress.TryParse(host.AsSpan().TrimStart('/'), out var address) && address.AddressFamily == AddressFamily.InterNetworkV6 ? Convert.ToHexString(address.GetAddressBytes(), 0, 8) : host;

    /// <summary>Keeps memory free for a log that has yet to be loaded. A load cannot be refused, so requests must not take what it may need.</summary>
    /// <param name="logBytes">The size of the log. The same number, negated, ends the reservation.</param>
    public void Expect(long logBytes)
    {
        lock (_lock)
        {
            _expected += BytesPerLogByte * logBytes;
        }
    }

    /// <summary>Takes memory if there is room for it.</summary>
    /// <param name="added">The bytes that are taken in addition. Zero or a negative number always succeeds, and changes nothing.</param>
    /// <param name="claim">Decides how far they may go beyond the limit.</param>
    /// <param name="payer">The host that the group is charged to.</param>
    internal bool TryTake(long added, MemoryClaim claim, string payer)
    {
        if (added <= 0)
        {
            return true;
        }

        var limits = claim switch { MemoryClaim.Known => KnownLimits, MemoryClaim.Admitted => 1.5, _ => 1 };
        lock (_lock)
        {
            if (_used + _expected + added <= limits * limit || HasReserveFor(added, payer))
            {
                Count(added, payer);
                return true;
            }

            if (_expected > 0)
            {
                // The operator gets no warning, because there may be room after the loads.
                return false;
            }
        }

        refused?.Invoke();
        return false;
    }

    public void Change(long bytes, string payer)
    {
        if (bytes == 0)
        {
            return;
        }

        lock (_lock)
        {
            Count(bytes, payer);
        }
    }

    /// <summary>True if a payer holds more than an equal part of some bytes, among all payers that hold any.</summary>
    public bool IsAbovePartOf(long bytes, string payer)
    {
        lock (_lock)
        {
            return _ofPayer.GetValueOrDefault(payer) * _ofPayer.Count > bytes;
        }
    }

    /// <summary>The one copy of the name of a payer that holds memory. Each request brings another.</summary>
    internal string Intern(string payer)
    {
        lock (_lock)
        {
            return _ofPayer.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(payer, out var known, out _) ? known : payer;
        }
    }

    private void Count(long bytes, string payer)
    {
        var after = _ofPayer.AddTo(payer, bytes);
        var before = after - bytes;
        _used += bytes;
        _ofSmallPayers += (IsLittle(after) ? after : 0) - (IsLittle(before) ? before : 0);
    }

    // The last condition is the ceiling. A start charges groups to other payers, so without it each start would open a new reserve.
    private bool HasReserveFor(long added, string payer) =>
        IsLittle(_ofPayer.GetValueOrDefault(payer) + added) && _ofSmallPayers + added <= limit / ReservePart && _used + _expected + added <= Ceiling * limit;

    private bool IsLittle(long bytes) => bytes <= limit / LittlePart;
}
