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
    private static readonly TimeSpan GoodFor = TimeSpan.FromMinutes(10), BetweenReads = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _reading = new(1);
    private IReadOnlyList<SecurityKey>? _keys;
    private long? _readAt;

    /// <param name="keyId">The key that the token names; null when it names none.</param>
    /// <returns>Null while the keys have never been read.</returns>
    public async ValueTask<IReadOnlyList<SecurityKey>?> FindAsync(string? keyId, CancellationToken cancellation)
    {
        if (IsDue(keyId))
        {
            await ReadIfDueAsync(keyId, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
        }

        return _keys;
    }

    private async Task ReadIfDueAsync(string? keyId, CancellationToken cancellation)
    {
        await _reading.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (IsDue(keyId))
            {
                await ReadAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            _reading.Release();
        }
    }

    private bool IsDue(string? keyId) => _readAt is not { } at || time.GetElapsedTime(at) switch
    {
        var age when age >= GoodFor => true,
        var age when age < BetweenReads => false,
        _ => _keys is null || !_keys.Any(k => keyId is null || k.KeyId == keyId),
    };

    // It goes on when its client has gone. Otherwise clients that disconnect could have the keys read again and again.
    private async Task ReadAsync()
    {
        try
        {
            _keys = [.. new JsonWebKeySet(await read(CancellationToken.None).ConfigureAwait(false)).GetSigningKeys()];
        }
        catch (Exception e)
        {
            failed(e.Message);
        }

        _readAt = time.GetTimestamp();
    }
}
