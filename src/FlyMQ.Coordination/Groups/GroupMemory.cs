using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups;

/// <summary>
/// A bound on the memory that all groups of a node take for one purpose: for their members, or for their committed offsets. Every shard counts its own groups here. Safe to use from any thread.
/// </summary>
/// <remarks>
/// One client can fill the memory for a long time. So each group is charged to a payer, the host that began it, and payers that hold little share a reserve above the limit.
/// </remarks>
/// <param name="limit">The bytes of all groups together.</param>
/// <param name="refused">Is told whenever there is no room. Clients only get an error that they retry, so somebody has to tell the operator.</param>
public sealed class GroupMemory(long limit, Action? refused = null)
{
    /// <summary>The multiple of the limit that running groups and the reserve may take together.</summary>
    public const double LimitsWithReserve = KnownLimits + (1.0 / ReservePart);

    private const int KnownLimits = 2;

    /// <summary>The reserve is this part of the limit.</summary>
    private const int ReservePart = 4;

    /// <summary>A payer holds little up to this part of the limit.</summary>
    private const int LittlePart = 64;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _ofPayer = new(StringComparer.Ordinal);
    private long _used;
    private long _ofSmallPayers;
    private int _largePayers;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    /// <summary>Nine tenths of the limit are taken, or more.</summary>
    public bool IsNearlyFull => Used >= limit - (limit / 10);

    /// <summary>The payer for a client's host, which is written as in Kafka: a slash and the address. A machine with IPv6 can choose among the addresses of its /64.</summary>
    public static string PayerOf(string host) =>
        IPAddress.TryParse(host.AsSpan().TrimStart('/'), out var address) && address.AddressFamily == AddressFamily.InterNetworkV6 ? Convert.ToHexString(address.GetAddressBytes(), 0, 8) : host;

    /// <summary>Takes memory if there is room for it.</summary>
    /// <param name="added">The bytes that are taken in addition. There is always room for less than before, and nothing is given back then.</param>
    /// <param name="claim">Decides how far they may go beyond the limit.</param>
    /// <param name="payer">The host that the group is charged to.</param>
    /// <param name="maxLimits">The reserve ends where all groups together take this many times the limit.</param>
    internal bool TryTake(long added, MemoryClaim claim, string payer, double maxLimits = double.PositiveInfinity)
    {
        if (added <= 0)
        {
            return true;
        }

        var limits = claim switch { MemoryClaim.Known => KnownLimits, MemoryClaim.Admitted => 1.5, _ => 1 };
        lock (_lock)
        {
            if (_used + added <= limits * limit || (_used + added <= maxLimits * limit && HasReserveFor(added, payer)))
            {
                Count(added, payer);
                return true;
            }
        }

        refused?.Invoke();
        return false;
    }

    internal void Change(long bytes, string payer)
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

    private void Count(long bytes, string payer)
    {
        var after = _ofPayer.AddTo(payer, bytes);
        var before = after - bytes;
        _used += bytes;
        _ofSmallPayers += (IsLittle(after) ? after : 0) - (IsLittle(before) ? before : 0);
        _largePayers += (IsLittle(after) ? 0 : 1) - (IsLittle(before) ? 0 : 1);
    }

    private bool HasReserveFor(long added, string payer)
    {
        // Rebalances and loads take memory without asking. Far beyond the limit, each large payer therefore counts with one share of the reserve.
        // So one host cannot close the reserve, and hosts cannot outgrow it one after the other.
        var ofLargePayers = _used + added <= LimitsWithReserve * limit ? 0 : _largePayers * (limit / LittlePart);
        return IsLittle(_ofPayer.GetValueOrDefault(payer) + added) && _ofSmallPayers + ofLargePayers + added <= limit / ReservePart;
    }

    private bool IsLittle(long bytes) => bytes <= limit / LittlePart;
}
