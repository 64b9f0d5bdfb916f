using System.Net;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// The client of one HTTP connection. It logs in as one of the broker's users, and the rules and the audit trail treat it like a client of Kafka's protocol. Used by one request at a time.
/// </summary>
public sealed class AdminClient
{
    private const string Mechanism = "BASIC";

    /// <summary>Connections of Kafka's protocol are numbered from 1.</summary>
    private const long NoNumber = 0;

    /// <summary>The users whose logins are remembered. A proxy with more of them logs all out and begins again.</summary>
    private const int MaxUsers = 100;

    private readonly AccessControl _accessControl;
    private readonly Authenticator _authenticator;
    private readonly Dictionary<(string User, IPAddress Address), Login> _logins = [];
    private ClientInfo _client;
    private volatile bool _hasFailed, _hasSession;

    internal AdminClient(AccessControl accessControl, Authenticator authenticator, string listener, IPEndPoint remote)
    {
        (_accessControl, _authenticator) = (accessControl, authenticator);
        _client = new ClientInfo(NoNumber, listener, remote);
    }

    /// <summary>Whether a request of this connection has shown the right password, or a session.</summary>
    public bool IsLoggedIn => _logins.Count > 0 || _hasSession;

    /// <summary>Whether a login of this connection has failed. It is set before the delay of the answer, and any thread may read it.</summary>
    public bool HasFailed => _hasFailed;

    /// <summary>Names the client of the next request. A proxy sends the requests of many over one connection.</summary>
    /// <param name="isProxy">See <see cref="ClientInfo.IsProxy"/>.</param>
    public void ComesFrom(IPEndPoint remote, bool isProxy)
    {
        if (!remote.Equals(_client.Remote) || isProxy != _client.IsProxy)
        {
            _client = new ClientInfo(NoNumber, _client.Listener, remote) { IsProxy = isProxy };
        }
    }

    /// <summary>
    /// Checks the name and password of a request. Every request brings them. The trail has one login of each user of the connection, whatever fails in between, so that nobody can fill it with
    /// them. A failure is answered a little later.
    /// </summary>
    /// <param name="software">The name that the client gives itself.</param>
    public async ValueTask<PasswordAnswer> LogInAsync(string user, ReadOnlyMemory<byte> password, string? software, CancellationToken cancellation)
    {
        var answer = await CheckAsync(user, password, software, cancellation).ConfigureAwait(false);
        if (!answer.IsRight)
        {
            return answer;
        }

        // A proxy may send the requests of several users over one connection.
        _client.Principal = Principal.User(user);
        if (!_logins.ContainsKey((user, _client.Address)))
        {
            if (_logins.Count == MaxUsers)
            {
                LogOut();
            }

            _authenticator.Succeeded(_logins[(user, _client.Address)] = LoginOf(user), isRenewal: false);
        }

        return answer;
    }

    /// <summary>Checks a password like <see cref="LogInAsync"/>, for a login that outlasts this connection. The session is null unless the password is right.</summary>
    public async ValueTask<(PasswordAnswer Answer, AdminSession? Session)> OpenSessionAsync(string user, ReadOnlyMemory<byte> password, string? software, CancellationToken cancellation)
    {
        // The user is read first. So a password that is changed during the check gives a session that is not current.
        var before = _authenticator.UserOrNull(user);
        var answer = await CheckAsync(user, password, software, cancellation).ConfigureAwait(false);
        if (!answer.IsRight)
        {
            return (answer, null);
        }

        var (authenticator, login) = (_authenticator, LoginOf(user));
        authenticator.Succeeded(login, isRenewal: false);
        return (answer, new AdminSession(user, before, authenticator.UserOrNull, () => authenticator.LoggedOut(login)));
    }

    /// <summary>Makes the session's user the user of this request. The caller has checked that the session is current.</summary>
    public void Resume(AdminSession session, string? software)
    {
        (_client.Principal, _client.ClientId) = (Principal.User(session.User), software);
        _hasSession = true;
    }

    private async ValueTask<PasswordAnswer> CheckAsync(string user, ReadOnlyMemory<byte> password, string? software, CancellationToken cancellation)
    {
        _client.ClientId = software;
        PasswordAnswer answer;
        try
        {
            answer = await _authenticator.CheckAsync(_client.Address, user, password, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            _authenticator.Failed(LoginOf(user), Authenticator.Abandoned);
            throw;
        }

        if (!answer.IsRight)
        {
            _client.Principal = Principal.Anonymous;
            _hasFailed = true;
            _authenticator.Failed(LoginOf(user), answer.Wait > TimeSpan.Zero ? "Too many failed logins" : "Authentication failed: Invalid username or password");
            await Task.Delay(SaslSession.FailureDelay, _authenticator.Time, cancellation).ConfigureAwait(false);
        }

        return answer;
    }

    /// <summary>Asks for a right on the cluster, and tells the audit trail.</summary>
    /// <param name="endpoint">Method and path of the request.</param>
    public bool IsAllowed(AclOperation operation, string endpoint)
    {
        var context = new RequestContext(_client, Version: 0, _client.ClientId, CancellationToken.None) { AccessControl = _accessControl, Endpoint = endpoint };
        return context.IsAllowed(operation, Resource.Cluster);
    }

    /// <summary>Asks for a right on any resource.</summary>
    /// <param name="endpoint">Method and path for the audit trail. Null if the trail is not told, as in a list.</param>
    public bool IsAllowed(AclOperation operation, Resource resource, string? endpoint)
    {
        var context = new RequestContext(_client, Version: 0, _client.ClientId, CancellationToken.None) { AccessControl = _accessControl, Endpoint = endpoint };
        return _accessControl.Ask(context, operation, resource, isListed: endpoint is null).IsGranted;
    }

    /// <summary>Makes <c>User:ANONYMOUS</c> the user of this request, whoever has sent the one before.</summary>
    public void BeAnonymous(string? software) => (_client.Principal, _client.ClientId) = (Principal.Anonymous, software);

    /// <summary>The user of the present request, as handlers see a client.</summary>
    public ClientInfo Caller => _client;

    /// <summary>Call when the connection has ended.</summary>
    public void LogOut()
    {
        foreach (var login in _logins.Values)
        {
            _authenticator.LoggedOut(login);
        }

        _logins.Clear();
    }

    private Login LoginOf(string user) => new(NoNumber, _client.Listener, _client.Remote, Mechanism, user, _client.ClientId);
}
