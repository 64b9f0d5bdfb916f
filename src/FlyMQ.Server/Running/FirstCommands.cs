using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Server.Running;

/// <summary>Chooses shell commands that write and read a first record, and that the broker's configuration lets through.</summary>
/// <param name="cli">The path of <c>flymq-cli</c>, or its name if it does not lie beside the broker.</param>
/// <param name="hasPasswordFile">False if somebody has chosen the password of <c>admin</c>.</param>
internal sealed class FirstCommands(
    BrokerOptions options,
    IRunningBroker broker,
    string dataDir,
    string cli,
    bool hasPasswordFile
)
{
    private const string Topic = "greetings",
        PasswordVariable = "FLYMQ_ADMIN_PASSWORD";

    private bool CanUseCli => options.Admin.Enabled && broker.AdminPort is not null && MayDoAll(AdminUser.Name);

    public IEnumerable<string> Lines()
    {
        // A listener that needs the least comes first.
        var (listener, flags) = broker
            .Listeners.Select(l => (Listener: l, Flags: KcatFlagsOf(ProtocolOf(options, l))))
            .Where(one => one.Flags is not null)
            .OrderBy(one => one.Flags!.Length)
            .FirstOrDefault();
        if (listener is null && !CanUseCli)
        {
            return ["# Clients need a login or access rules first. The manual's page security.md has the steps."];
        }

        List<string> lines = [];
        // The CLI produces only to a topic that exists.
        if (listener is null || !options.Topics.AutoCreate)
        {
            lines.Add(CanUseCli ? Cli($"topics create {Topic} --if-not-exists") : $"# Create the topic {Topic} first.");
        }

        if (listener is null)
        {
            lines.AddRange([$"echo hello | {Cli($"produce {Topic}")}", Cli($"consume {Topic}")]);
        }
        else
        {
            var address = Quoted(HostPort.Join(listener.Advertised.Host, listener.Advertised.Port));
            lines.AddRange([
                $"echo hello | kcat -P -b {address} -t {Topic}{flags}",
                $"kcat -C -b {address} -t {Topic} -e{flags}",
            ]);
        }

        var protocol = listener is null ? SecurityProtocol.Plaintext : ProtocolOf(options, listener);
        var logsIn = listener is null || protocol.HasSasl || (!options.Topics.AutoCreate && CanUseCli);
        if (logsIn && !hasPasswordFile)
        {
            lines.Insert(0, $"# Export {PasswordVariable} with the password of {AdminUser.Name}.");
        }

        if (protocol.IsEncrypted)
        {
            lines.Insert(0, "# Set CA to the file of the authority that has signed the broker's certificate.");
        }

        return lines;
    }

    public string Cli(string command) => $"{Quoted(cli)} {command} --data-dir {Quoted(dataDir)}";

    public static SecurityProtocol ProtocolOf(BrokerOptions options, BoundListener listener) =>
        options.Listeners.FirstOrDefault(l => l.Name == listener.Name)?.Protocol ?? SecurityProtocol.Plaintext;

    private static string Quoted(string word) =>
        word.All(c => char.IsLetterOrDigit(c) || "._-:/".Contains(c))
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <returns>Null if kcat would need a certificate, a token or access rules there.</returns>
    private string? KcatFlagsOf(SecurityProtocol protocol)
    {
        var flags = protocol == SecurityProtocol.Plaintext ? "" : $" -X security.protocol={protocol.Text}";
        flags += protocol.IsEncrypted ? " -X ssl.ca.location=\"$CA\"" : "";
        if (!protocol.HasSasl)
        {
            var needsCertificate =
                protocol.IsEncrypted && options.Tls.ClientCertificates == ClientCertificates.Required;
            return !needsCertificate && MayDoAll("ANONYMOUS") ? flags : null;
        }

        var password = hasPasswordFile
            ? $"$(cat {Quoted(Path.Combine(dataDir, AdminUser.FileName))})"
            : $"${PasswordVariable}";
        return
            options.Sasl.Mechanisms.FirstOrDefault(m => m != SaslOptions.Bearer) is { } mechanism
            && MayDoAll(AdminUser.Name)
            ? $"{flags} -X sasl.mechanism={mechanism} -X sasl.username={AdminUser.Name} -X sasl.password=\"{password}\""
            : null;
    }

    private bool MayDoAll(string user) =>
        options.Authorization is not { AllowEveryoneIfNoAcl: false } rules
        || rules.SuperUsers.Contains(Principal.User(user));
}
