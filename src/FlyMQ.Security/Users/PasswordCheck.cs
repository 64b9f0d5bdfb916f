using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using FlyMQ.Metadata;

namespace FlyMQ.Security.Users;

/// <summary>
/// Checks plain passwords against SCRAM credentials, on the thread pool and a few at a time, because one check takes thousands of hashes. A password that was right needs only one hash until
/// the user's credentials change. A client that has failed too often is refused before the expensive hashing. Safe to call from any thread.
/// </summary>
/// <param name="key">Random bytes of this process.</param>
/// <param name="places">The most checks that run at once.</param>
public sealed class PasswordCheck(UserCredentials users, FailedLogins failed, byte[] key, int places)
{
    private const int MostVerified = 10_000;

    private readonly SemaphoreSlim _places = new(places);

    // The last right password of each user. Removed users stay in it until it is full.
    private readonly ConcurrentDictionary<string, (ScramCredential Credential, byte[] Mark)> _verified = new(StringComparer.Ordinal);

    /// <summary>Cancellation abandons the check while it waits for its place.</summary>
    public async ValueTask<PasswordAnswer> CheckAsync(IPAddress address, string user, ReadOnlyMemory<byte> password, CancellationToken cancellation)
    {
        var (credential, isReal) = users.Find(user, mechanism: null);
        // A wrong password may be right once the credential has changed.
        byte[] marked = [.. credential.StoredKey, .. password.Span];
        var mark = HMACSHA256.HashData(key, marked);
        var shortMark = BinaryPrimitives.ReadInt64LittleEndian(mark);
        if (failed.HasFailed(address, user, shortMark))
        {
            return new PasswordAnswer(false, TimeSpan.Zero);
        }

        if (failed.WaitOf(address, user) is var wait && wait > TimeSpan.Zero)
        {
            return new PasswordAnswer(false, wait);
        }

        if (!IsVerified(user, credential, mark))
        {
            await _places.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                // Others may have failed while this one waited for its place.
                if (failed.WaitOf(address, user) is var longer && longer > TimeSpan.Zero)
                {
                    return new PasswordAnswer(false, longer);
                }

                // The caller may be a socket's thread.
                await Task.Yield();
                if (!(IsRight(credential, password.Span) && isReal))
                {
                    failed.Failed(address, user, shortMark);
                    return new PasswordAnswer(false, TimeSpan.Zero);
                }
            }
            finally
            {
                _places.Release();
            }

            if (_verified.Count >= MostVerified)
            {
                _verified.Clear();
            }

            _verified[user] = (credential, mark);
        }

        failed.Succeeded(address, user);
        return new PasswordAnswer(true, TimeSpan.Zero);
    }

    private bool IsVerified(string user, ScramCredential credential, byte[] mark) =>
        _verified.TryGetValue(user, out var verified) && ReferenceEquals(verified.Credential, credential) && CryptographicOperations.FixedTimeEquals(verified.Mark, mark);

    private static bool IsRight(ScramCredential credential, ReadOnlySpan<byte> password)
    {
        var salted = ScramHash.SaltedPassword(credential.Mechanism, password, credential.Salt.AsSpan(), credential.Iterations);
        return CryptographicOperations.FixedTimeEquals(ScramHash.StoredKey(credential.Mechanism, salted), credential.StoredKey.AsSpan());
    }
}
