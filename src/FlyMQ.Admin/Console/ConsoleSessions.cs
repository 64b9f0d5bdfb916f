using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Admin.Console;

/// <summary>The sessions of this node's console. They are kept in memory only. Safe to call from any thread.</summary>
internal sealed class ConsoleSessions(TimeProvider time)
{
    public const int Max = 1000;

    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);

    private const int SecretDigits = 64;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _byCookie = new(StringComparer.Ordinal);

    /// <summary>Keeps a session. If there are too many, the user who has the most loses the oldest one.</summary>
    /// <returns>The two secrets that a request has to show.</returns>
    public (string Cookie, string Token) Add(AdminSession session)
    {
        var added = new Entry(NewSecret(), NewSecret(), session, time.GetTimestamp());
        List<Entry> ended;
        lock (_lock)
        {
            ended = [.. _byCookie.Values.Where(entry => !IsCurrent(entry))];
            if (ended.Count == 0 && _byCookie.Count >= Max)
            {
                ended.Add(_byCookie.Values.GroupBy(e => e.Session.User).MaxBy(g => g.Count())!.MinBy(e => e.Began)!);
            }

            ended.ForEach(entry => _byCookie.Remove(entry.Cookie));
            _byCookie.Add(added.Cookie, added);
        }

        ended.ForEach(entry => entry.Session.End());
        return (added.Cookie, added.Token);
    }

    /// <summary>Null unless both secrets are those of one session, and that session is current.</summary>
    public AdminSession? Find(string cookie, string token)
    {
        Entry? entry;
        lock (_lock)
        {
            entry = _byCookie.GetValueOrDefault(cookie);
        }

        if (entry is null || !CryptographicOperations.FixedTimeEquals(BytesOf(entry.Token), BytesOf(token)))
        {
            return null;
        }

        if (IsCurrent(entry))
        {
            return entry.Session;
        }

        End(cookie);
        return null;
    }

    public void End(string cookie)
    {
        Entry? entry;
        lock (_lock)
        {
            _byCookie.Remove(cookie, out entry);
        }

        entry?.Session.End();
    }

    private static string NewSecret() => RandomNumberGenerator.GetHexString(SecretDigits, lowercase: true);

    private static ReadOnlySpan<byte> BytesOf(string text) => MemoryMarshal.AsBytes(text.AsSpan());

    private bool IsCurrent(Entry entry) => time.GetElapsedTime(entry.Began) < Lifetime && entry.Session.IsCurrent;

    private sealed record Entry(string Cookie, string Token, AdminSession Session, long Began);
}
