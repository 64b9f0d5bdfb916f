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
/// <remarks>
/// The remembered password is answered at once, so a guesser learns from any delay that a guess is wrong. Therefore the checks of one network run one after the other: each guess is counted before
/// the next is looked at. Copies of a password find the result of the first one, and each network waits for one place at most.
/// </remarks>
/// <param name="key">Random bytes of this process.</param>
/// <param name="places">The most checks that run at once.</param>
public sealed class PasswordCheck(UserCredentials users, FailedLogins failed, byte[] key, int places)
{
    private const int MaxVerified = 10_000;

    private static readonly PasswordAnswer Right = new(true, TimeSpan.Zero), Wrong = new(false, TimeSpan.Zero);

    private readonly NetworkLines _lines = new();
    private readonly SemaphoreSlim _places = new(places);

    // The last right password of each user. Removed users stay in it until it is full.
    private readonly ConcurrentDictionary<string, (ScramCredential Credential, byte[] Mark)> _verified = new(StringComparer.Ordinal);

    /// <summary>Hashes a password and compares it with a credential. Tests replace it to hold a check up.</summary>
    internal Func<ScramCredential, ReadOnlySpan<byte>, bool> Fits { get; init; } = IsRight;

    /// <summary>Cancellation abandons the check while it waits. A check that has had its turn counts as a failure then.</summary>
    public async ValueTask<PasswordAnswer> CheckAsync(IPAddress address, string user, ReadOnlyMemory<byte> password, CancellationToken cancellation)
    {
        var network = FailedLogins.NetworkOf(address);
        await _lines.EnterAsync(network, cancellation).ConfigureAwait(false);
        try
        {
            var answer = await CheckInTurnAsync(address, user, password, cancellation).ConfigureAwait(false);
            if (answer.IsRight)
            {
                failed.Succeeded(address, user);
            }

            return answer;
        }
        finally
        {
            _lines.Leave(network);
        }
    }

    private async ValueTask<PasswordAnswer> CheckInTurnAsync(IPAddress address, string user, ReadOnlyMemory<byte> password, CancellationToken cancellation)
    {
        var (credential, isReal) = users.Find(user, mechanism: null);
        // A wrong password may be right once the credential has changed.
        byte[] marked = [.. credential.StoredKey, .. password.Span];
        var mark = HMACSHA256.HashData(key, marked);
        var shortMark = BinaryPrimitives.ReadInt64LittleEndian(mark);
        if (failed.HasFailed(address, user, shortMark))
        {
            return Wrong;
        }

        if (failed.WaitOf(address, user) is var wait && wait > TimeSpan.Zero)
        {
            return new PasswordAnswer(false, wait);
        }

        // Networks that share an allowance could all spend its last failure at once. So they learn nothing before they have a place.
        var sharesAllowance = failed.SharesAllowance(address, user);
        if (!sharesAllowance && IsVerified(user, credential, mark))
        {
            return Right;
        }

        try
        {
            // The caller may be a socket's thread.
            await _places.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch (OperationCanceledException)
        {
            // The wait has told the client that this is not the remembered password. It may be right all the same, so it gets no mark.
            failed.Failed(address, user, mark: null);
            throw;
        }

        try
        {
            if (sharesAllowance && failed.WaitOf(address, user) is var longer && longer > TimeSpan.Zero)
            {
                return new PasswordAnswer(false, longer);
            }

            // Another network may have brought the same password meanwhile.
            if (IsVerified(user, credential, mark))
            {
                return Right;
            }

            if (!(Fits(credential, password.Span) && isReal))
            {
                failed.Failed(address, user, shortMark);
                return Wrong;
            }

            if (_verified.Count >= MaxVerified)
            {
                _verified.Clear();
            }

            _verified[user] = (credential, mark);
            return Right;
        }
        finally
        {
            _places.Release();
        }
    }

    private bool IsVerified(string user, ScramCredential credential, byte[] mark) =>
        _verified.TryGetValue(user, out var verified) && ReferenceEquals(verified.Credential, credential) && CryptographicOperations.FixedTimeEquals(verified.Mark, mark);

    private static bool IsRight(ScramCredential credential, ReadOnlySpan<byte> password)
    {
        var salted = ScramHash.SaltedPassword(credential.Mechanism, password, credential.Salt.AsSpan(), credential.Iterations);
        return CryptographicOperations.FixedTimeEquals(ScramHash.StoredKey(credential.Mechanism, salted), credential.StoredKey.AsSpan());
    }
}
