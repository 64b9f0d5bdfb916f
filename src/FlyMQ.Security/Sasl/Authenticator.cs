using System.Net;
using FlyMQ.Metadata;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Users;

namespace FlyMQ.Security.Sasl;

/// <summary>The parts of authentication that all connections share. Safe to use from any thread.</summary>
public sealed class Authenticator
{
    /// <summary>The reason of a failure whose client did not wait for the answer. The audit trail has these, too, or a guesser could stay out of it.</summary>
    public const string Abandoned = "Authentication abandoned: the connection ended before the credentials were checked";

    private const int NonceBytes = 17, KeyBytes = 32;

    private readonly Func<ClusterImage> _image;
    private readonly UserCredentials _users;
    private readonly PasswordCheck _passwords;
    private readonly FailedLogins _failed;
    private readonly Func<int, byte[]> _random;
    private readonly IAuthenticationObserver? _observer;
    private readonly BearerTokens? _bearer;
    private long _succeeded;
    private long _failures;

    /// <param name="image">The newest metadata, with the users.</param>
    /// <param name="observer">Null when nobody wants to know.</param>
    /// <param name="bearer">Checks the tokens of OAUTHBEARER; null where that is not enabled.</param>
    /// <param name="random">Makes the given number of cryptographically random bytes.</param>
    public Authenticator(SaslOptions options, Func<ClusterImage> image, IAuthenticationObserver? observer, Func<int, byte[]> random, TimeProvider time, BearerTokens? bearer = null)
    {
        (Options, _observer, Time, _random, _bearer) = (options, observer, time, random, bearer);
        _image = image;
        _users = new UserCredentials(image);
        _failed = new FailedLogins(time);
        // Half of the cores: the others serve clients that have logged in.
        _passwords = new PasswordCheck(_users, _failed, random(KeyBytes), Math.Max(1, Environment.ProcessorCount / 2));
    }

    public SaslOptions Options { get; }

    /// <summary>The numbers of successful and failed logins since the start.</summary>
    public (long Succeeded, long Failed) Counts => (Interlocked.Read(ref _succeeded), Interlocked.Read(ref _failures));

    public TimeProvider Time { get; }

    /// <summary>The newest metadata.</summary>
    internal ClusterImage Image => _image();

    /// <summary>Begins an exchange; null if the mechanism is not enabled.</summary>
    public ISaslExchange? Begin(string mechanism, IPAddress address) => !Options.Mechanisms.Contains(mechanism, StringComparer.Ordinal)
        ? null
        : mechanism switch
        {
            SaslOptions.Plain => new PlainExchange(_passwords, _failed, address),
            SaslOptions.Scram256 => Scram(ScramMechanism.Sha256, address),
            SaslOptions.Scram512 => Scram(ScramMechanism.Sha512, address),
            SaslOptions.Bearer when _bearer is not null => new BearerExchange(_bearer, address),
            _ => null,
        };

    /// <summary>Checks a password that came without SASL. The caller tells the result with <see cref="Succeeded"/> or <see cref="Failed"/>.</summary>
    public ValueTask<PasswordAnswer> CheckAsync(IPAddress address, string user, ReadOnlyMemory<byte> password, CancellationToken cancellation) => user.Length is 0 or > UserNames.MaxCharacters
        ? ValueTask.FromResult(new PasswordAnswer(IsRight: false, TimeSpan.Zero))
        : _passwords.CheckAsync(address, user, password, cancellation);

    /// <summary>A user as the newest metadata has it.</summary>
    public UserImage? UserOrNull(string user) => _users.UserOrNull(user);

    /// <summary>Counts a login and tells the observer.</summary>
    public void Succeeded(Login login, bool isRenewal)
    {
        Interlocked.Increment(ref _succeeded);
        _observer?.Succeeded(login, isRenewal);
    }

    /// <inheritdoc cref="IAuthenticationObserver.Failed"/>
    public void Failed(Login login, string reason)
    {
        Interlocked.Increment(ref _failures);
        _observer?.Failed(login, reason);
    }

    /// <inheritdoc cref="IAuthenticationObserver.LoggedOut"/>
    public void LoggedOut(Login login) => _observer?.LoggedOut(login);

    private ScramExchange Scram(ScramMechanism mechanism, IPAddress address) => new(mechanism, _users, _failed, address, ScramText.Of(_random(NonceBytes)));
}
