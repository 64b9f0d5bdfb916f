using System.Collections.Concurrent;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// The meters of one kind of quota. Each client has its own as long as its owner does not have too many: the owner is the user, or the network of a client that has not authenticated. Further
/// clients of that owner share one. So a client gains nothing by inventing ids, and takes no meter from others. Thread-safe.
/// </summary>
internal sealed class Meters(QuotaWindows windows)
{
    /// <summary>The most clients that are counted apart, 500 bytes each.</summary>
    internal const int Max = 10_000;

    /// <summary>The most of them that belong to one owner.</summary>
    internal const int MaxPerOwner = Max / 10;

    /// <summary>The most meters, with those that an owner's further clients share. Beyond this, further owners share one.</summary>
    private const int MaxWithShared = 10 * Max;

    /// <summary>The longest client id that is counted apart.</summary>
    private const int LongestClientId = 250;

    private const int Few = 1000;

    private static readonly MeterKey OfAll = new("", null);

    private readonly ConcurrentDictionary<MeterKey, Meter> _meters = new();
    private readonly Lock _changing = new();
    // How many meters each owner has apart. Guarded by the lock, like all below.
    private readonly Dictionary<string, int> _apart = [];
    private int _allApart;
    private int _lookAgainAt = Few;
    private long _lookedAtMs;

    public int Count => _meters.Count;

    /// <summary>The meter that counts a client now. Ask again after a while: clients that share one get their own when there is room.</summary>
    public Meter Of(MeterKey key, string owner, long nowMs)
    {
        if (_meters.TryGetValue(key, out var meter))
        {
            return meter;
        }

        lock (_changing)
        {
            if (_meters.TryGetValue(key, out meter))
            {
                return meter;
            }

            ForgetIdle(owner, nowMs);
            if (key.ClientId is not { Length: > LongestClientId } && HasRoom(owner))
            {
                _apart.AddTo(owner, 1);
                _allApart++;
                return _meters[key] = new Meter(windows, owner);
            }

            var shared = new MeterKey(owner, null);
            return _meters.GetOrAdd(_meters.ContainsKey(shared) || _meters.Count < MaxWithShared ? shared : OfAll, static (_, windows) => new Meter(windows, owner: null), windows);
        }
    }

    private bool HasRoom(string owner) => _allApart < Max && _apart.GetValueOrDefault(owner) < MaxPerOwner;

    /// <summary>Forgets clients that have not been there for a while, if there are many. Looks once in the time of a window.</summary>
    private void ForgetIdle(string owner, long nowMs)
    {
        if ((_meters.Count < _lookAgainAt && HasRoom(owner)) || nowMs - _lookedAtMs < windows.SizeMs)
        {
            return;
        }

        foreach (var (key, meter) in _meters)
        {
            if (meter.TryForget(nowMs) && _meters.TryRemove(key, out _) && meter.Owner is { } of)
            {
                _allApart--;
                _apart.AddTo(of, -1);
            }
        }

        (_lookedAtMs, _lookAgainAt) = (nowMs, Math.Max(2 * _meters.Count, Few));
    }
}
