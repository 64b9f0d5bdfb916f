using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using FlyMQ.Base.Limits;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Security.Users;

/// <summary>
/// Slows down clients that guess passwords. Failures are counted three times: for the pair of address and user, for the address, and for the user. Once a user has logged in from an address,
/// only the count of that pair limits further logins, so guessers elsewhere cannot lock the user out. docs/security.md has the limits. Safe to call from any thread.
/// </summary>
public sealed class FailedLogins(TimeProvider time)
{
    private const int MaxTallies = 50_000;

    /// <summary>Wrong passwords that are remembered of each user and address.</summary>
    private const int MaxMarks = 8;

    private static readonly Allowance OfPair = new(20, 1), OfMany = new(100, 5);

    private readonly Lock _lock = new();
    private readonly long _began = time.GetTimestamp();
    private readonly Dictionary<(IPAddress? Address, string? User), Tally> _tallies = [];

    /// <summary>How long the address has to wait before it may try this user; zero when it may now.</summary>
    public TimeSpan WaitOf(IPAddress address, string user)
    {
        var now = time.GetElapsedTime(_began);
        var network = NetworkOf(address);
        lock (_lock)
        {
            var pair = _tallies.GetValueOrDefault((network, user));
            var allowance = AllowanceOf(pair);
            var wait = allowance.WaitAfter(Spent(pair, allowance, now));
            if (pair is not { HasLoggedIn: true })
            {
                wait = Math.Max(wait, OfMany.WaitAfter(Spent(_tallies.GetValueOrDefault((network, null)), OfMany, now)));
                wait = Math.Max(wait, pair is null ? 0 : OfMany.WaitAfter(Spent(_tallies.GetValueOrDefault((null, user)), OfMany, now)));
            }

            return TimeSpan.FromSeconds(wait);
        }
    }

    /// <summary>Whether failures of other addresses for this user make the address wait, too. That is so when it has failed for the user and has never logged in.</summary>
    internal bool SharesAllowance(IPAddress address, string user)
    {
        lock (_lock)
        {
            return _tallies.GetValueOrDefault((NetworkOf(address), user)) is { HasLoggedIn: false };
        }
    }

    /// <summary>Refuses an attempt. The refusal is silent if the user has logged in from this address before: the client may have the right password, and an error would make it give up.</summary>
    internal SaslStep TooMany(TimeSpan wait, IPAddress address, string user)
    {
        lock (_lock)
        {
            return SaslStep.Fail(string.Create(CultureInfo.InvariantCulture, $"Authentication refused: too many failed attempts. Try again in {Math.Ceiling(wait.TotalSeconds)} s."))
                with { IsSilent = _tallies.GetValueOrDefault((NetworkOf(address), user)) is { HasLoggedIn: true } };
        }
    }

    /// <summary>Whether the address has just tried the same wrong password for this user.</summary>
    /// <param name="mark">A keyed hash of the password, by which a repetition is recognised.</param>
    public bool HasFailed(IPAddress address, string user, long mark)
    {
        lock (_lock)
        {
            return _tallies.GetValueOrDefault((NetworkOf(address), user))?.Marks.Contains(mark) ?? false;
        }
    }

    /// <param name="mark">A keyed hash of the password, by which a repetition is recognised. Null if the password is not known to be wrong.</param>
    public void Failed(IPAddress address, string user, long? mark)
    {
        var now = time.GetElapsedTime(_began);
        var network = NetworkOf(address);
        lock (_lock)
        {
            if (mark is { } known && (_tallies.GetValueOrDefault((network, user))?.Marks.Contains(known) ?? false))
            {
                return;
            }

            Count((network, user), AllowanceOf(_tallies.GetValueOrDefault((network, user))), now, mark);
            Count((network, null), OfMany, now, mark: null);
            Count((null, user), OfMany, now, mark: null);
        }
    }

    public void Succeeded(IPAddress address, string user)
    {
        var now = time.GetElapsedTime(_began);
        var key = (NetworkOf(address), user);
        lock (_lock)
        {
            var before = _tallies.GetValueOrDefault(key);
            Keep(key, new Tally(new(-Spent(before, AllowanceOf(before), now), now), HasLoggedIn: true, before?.Marks ?? []));
        }
    }

    private static Allowance AllowanceOf(Tally? pair) => pair is { HasLoggedIn: true } ? OfMany : OfPair;

    private void Count((IPAddress?, string?) key, Allowance allowance, TimeSpan now, long? mark)
    {
        var before = _tallies.GetValueOrDefault(key);
        ImmutableArray<long> marks = mark is { } newest ? [newest, .. (before?.Marks ?? []).Take(MaxMarks - 1)] : before?.Marks ?? [];
        Keep(key, new Tally(new(-Math.Min(allowance.Max, Spent(before, allowance, now) + 1), now), before?.HasLoggedIn ?? false, marks));
    }

    private static double Spent(Tally? tally, Allowance allowance, TimeSpan now) =>
        tally is null ? 0 : -tally.Failures.Refilled(allowance.PerSecond, max: 0, now).Tokens;

    private void Keep((IPAddress?, string?) key, Tally tally)
    {
        if (_tallies.Count >= MaxTallies && !_tallies.ContainsKey(key))
        {
            ForgetOlderHalf();
        }

        _tallies[key] = tally;
    }

    private void ForgetOlderHalf()
    {
        var times = _tallies.Values.Select(t => t.Failures.RefilledAt).Order().ToList();
        var middle = times[times.Count / 2];
        foreach (var key in _tallies.Where(t => t.Value.Failures.RefilledAt <= middle).Select(t => t.Key).ToList())
        {
            _tallies.Remove(key);
        }
    }

    /// <summary>The address under which a client is counted. For IPv6 it is the /64 network, because one machine can use all of its addresses.</summary>
    public static IPAddress NetworkOf(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6)
        {
            return address.MapToIPv4();
        }

        var bytes = address.GetAddressBytes();
        if (bytes.Length != 16)
        {
            return address;
        }

        bytes.AsSpan(8).Clear();
        return new IPAddress(bytes);
    }

    /// <param name="Failures">Its debt is the failures that still count. They expire at the rate of the allowance.</param>
    /// <param name="Marks">The hashes of the last wrong passwords, the newest first.</param>
    private sealed record Tally(TokenBucket Failures, bool HasLoggedIn, ImmutableArray<long> Marks);

    /// <param name="Max">The failures that are allowed without a wait.</param>
    /// <param name="PerSecond">The failures that expire each second.</param>
    private sealed record Allowance(int Max, double PerSecond)
    {
        /// <summary>Seconds until the next attempt is allowed.</summary>
        public double WaitAfter(double spent) => Math.Max(0, (spent + 1 - Max) / PerSecond);
    }
}
