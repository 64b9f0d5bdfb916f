using System.Runtime.CompilerServices;
using FlyMQ.Security;

namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// The quotas of one connection's client, remembered until the client calls itself differently, or for a while. After a change that is a second: somebody may change quotas all the time. Used by
/// the connection's requests, one after the other.
/// </summary>
internal sealed class KnownQuotas
{
    /// <summary>After the longer time the client may have a meter of its own instead of a shared one.</summary>
    private const int RememberedMs = 10_000, RememberedAfterChangeMs = 1000;

    private readonly Allowance[] _allowances = new Allowance[(int)QuotaKind.Connection];
    // Not the quotas themselves, which idle connections would keep in memory after each change. After a collision of hashes, a change takes effect in 10 s instead of 1 s.
    private int _hashOfQuotas;
    private Principal? _principal;
    private string? _clientId;
    private long _lookedAtMs;

    /// <summary>The place of a quota. It is empty if the client has not asked yet.</summary>
    /// <param name="quotas">Those of the image, which are another object after a change.</param>
    public ref Allowance Of(QuotaKind kind, object quotas, Principal principal, string clientId, long nowMs)
    {
        var hash = RuntimeHelpers.GetHashCode(quotas);
        var rememberedMs = hash == _hashOfQuotas ? RememberedMs : RememberedAfterChangeMs;
        if (!ReferenceEquals(_principal, principal) || _clientId != clientId || nowMs - _lookedAtMs >= rememberedMs)
        {
            Array.Clear(_allowances);
            (_hashOfQuotas, _principal, _clientId, _lookedAtMs) = (hash, principal, clientId, nowMs);
        }

        return ref _allowances[(int)kind];
    }

    /// <param name="Meter">Null when the client has no such quota.</param>
    internal record struct Allowance(bool IsKnown, Meter? Meter, double Limit);
}
