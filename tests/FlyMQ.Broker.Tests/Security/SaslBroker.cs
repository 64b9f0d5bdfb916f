using System.Collections.Concurrent;
using System.Net;
using System.Text;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>A broker with a listener that asks for a password, the users <c>anna</c>, <c>ben</c> and <c>carl</c> with the password <c>secret</c>, and a note of every login.</summary>
public class SaslBroker : TestBroker, IAuthenticationObserver
{
    public ConcurrentQueue<string> Logins { get; } = [];

    /// <summary>The address of the listener with SASL.</summary>
    internal IPEndPoint Guarded => Broker.Bound[1][0];

    internal WarningLog Log { get; private set; } = null!;

    protected virtual SaslOptions Options => new();

    private protected override NodeContext Change(NodeContext node) => node with { Loggers = Log = new WarningLog(node.Loggers.CreateLogger("FlyMQ")) };

    private protected override BrokerSettings Change(BrokerSettings settings)
    {
        foreach (var mechanism in Enum.GetValues<ScramMechanism>())
        {
            byte[] salt = [1, 2, 3];
            var credential = ScramHash.Credential(mechanism, ScramHash.SaltedPassword(mechanism, Encoding.UTF8.GetBytes("secret"), salt, 4096), salt, 4096);
            Assert.True(Metadata.ProposeAsync(new AlterScramCredentials(Guid.NewGuid(), [.. new[] { "anna", "ben", "carl" }.Select(user => new ScramChange(user, mechanism, credential))])).AsTask().GetAwaiter().GetResult().IsOk);
        }

        return settings with
        {
            Listeners = [.. settings.Listeners, new ListenerBinding("guarded", IPAddress.Loopback, [], 0, SecurityProtocol.SaslPlaintext)],
            Advertised = new Dictionary<string, (string, int?)>(settings.Advertised) { ["guarded"] = ("broker.test", null) },
            Sasl = Options,
            Authentication = this,
        };
    }

    public void Succeeded(Login login, bool isRenewal) => Logins.Enqueue($"{login.User} {(isRenewal ? "renewed" : "in")} {login.Mechanism} {login.Listener}");

    public void Failed(Login login, string reason) => Logins.Enqueue($"{login.User} failed {login.Mechanism} {login.Listener}");

    public void LoggedOut(Login login) => Logins.Enqueue($"{login.User} out {login.Mechanism} {login.Listener}");
}
