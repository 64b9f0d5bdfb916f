using Microsoft.IdentityModel.Tokens;

namespace FlyMQ.Security.Bearer;

/// <summary>
/// The keys of an issuer. They are read again after a while, and when a token names a key that is not there, but not more than once in ten seconds. While they cannot be read, the old ones
/// stay. Safe to use from any thread.
/// </summary>
/// <param name="read">Reads the JSON of a key set.</param>
/// <param name="failed">Is told why the keys could not be read.</param>
internal sealed class IssuerKeys(Func<CancellationToken, Task<string>> read, Action<string> failed, TimeProvider time)
{
    private const long Never = long.MinValue;

    private static readonly TimeSpan GoodFor = TimeSpan.FromMinutes(10), BetweenReads = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _reading = new(1);
    private volatile IReadOnlyList<SecurityKey>? _keys;
    private volatile bool _hasFailed;
    private long _readAt = Never;

    /// <summary>Null while the keys have never been read.</summary>
    public IReadOnlyList<SecurityKey>? Current => _keys;

    /// <summary>The last reading has failed, so the issuer may have keys that are not known here.</summary>
    public bool HasFailed => _hasFailed;

    private TimeSpan Age => Volatile.Read(ref _readAt) is not Never and var at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;

    /// <summary>Whether the keys have to be read before a token is checked.</summary>
    /// <param name="keyId">The key that the token names; null when it names none.</param>
    public bool IsDue(string? keyId) => Age >= GoodFor || (Age >= BetweenReads && _keys?.Any(k => keyId is null || k.KeyId == keyId) != true);

    /// <summary>Reads the keys, unless another client has just had them read.</summary>
    public Task ReadAsync(CancellationToken cancellation) => ReadInTurnAsync(cancellation).WaitAsync(cancellation);

    private async Task ReadInTurnAsync(CancellationToken cancellation)
    {
        await _reading.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (Age >= BetweenReads)
            {
                await ReadNowAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            _reading.Release();
        }
    }

    // It goes on when its client has gone. Otherwise clients that disconnect could have the keys read again and again.
    private async Task ReadNowAsync()
    {
        try
        {
            List<SecurityKey> keys = [.. new JsonWebKeySet(await read(CancellationToken.None).ConfigureAwait(false)).GetSigningKeys()];
            // Issuers and their gateways answer so while they start, or are overloaded.
            _keys = keys.Count > 0 ? keys : throw new InvalidDataException("There is no key for signatures in it.");
            _hasFailed = false;
        }
        catch (Exception e)
        {
            _hasFailed = true;
            failed(e.Message);
        }

        Volatile.Write(ref _readAt, time.GetTimestamp());
    }
}
