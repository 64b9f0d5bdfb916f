using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Process;
using FlyMQ.Security;

namespace FlyMQ.Server.Running;

/// <summary>The text that a person sees when the broker is ready: its addresses, and a first command to try.</summary>
internal static class Banner
{
    /// <param name="broker">Tells its listeners, and the password that its first start has made.</param>
    /// <param name="metricsPort">The port that serves metrics; null when none does.</param>
    public static void Write(BrokerOptions options, IRunningBroker broker, int? metricsPort, string dataDir, TextWriter output)
    {
        var listeners = broker.Listeners;
        output.WriteLine($"FlyMQ {ProductVersion.Text}, node {options.Node.Id}");
        foreach (var listener in listeners)
        {
            var protocol = FirstCommands.ProtocolOf(options, listener) is not SecurityProtocol.Plaintext and var kind ? $"{kind.Text} " : "";
            output.WriteLine($"  {listener.Name,-10} {HostPort.Join(listener.Advertised.Host, listener.Advertised.Port)}  ({protocol}on {string.Join(", ", listener.Bound)})");
        }

        WriteEndpoint("metrics", options.Metrics.Enabled, options.Metrics.Listen, metricsPort, "/metrics");
        WriteEndpoint("health", options.Health.Enabled, options.Health.Listen, options.Health.Listen.Port, "/health");
        var passwordHint = broker.NewAdminPassword is null ? "" : ", with the password below";
        WriteEndpoint("console", options.Admin.Enabled, options.Admin.Listen, broker.AdminPort, $"/  (log in as {AdminUser.Name}{passwordHint})", options.Admin.Tls);
        WriteEndpoint("admin API", options.Admin.Enabled, options.Admin.Listen, broker.AdminPort, $"/api/v1/{(options.Audit.Enabled ? "audit/events" : "cluster")}  (user {AdminUser.Name})", options.Admin.Tls);
        WriteEndpoint("schemas", options.Schemas.Enabled, options.Schemas.Listen, broker.SchemaRegistryPort, "", options.Schemas.Tls);
        output.WriteLine($"  data       {dataDir}  (sync {StorageKeys.Sync.WriteValue(options.Storage.Sync)})");
        if (broker.NewAdminPassword is { } password)
        {
            output.WriteLine($"  admin      password {password}  (shown once; also in {Path.Combine(dataDir, AdminUser.FileName)})");
        }

        output.WriteLine("Try:");
        var cli = Path.Combine(AppContext.BaseDirectory, "flymq-cli");
        var hasCli = File.Exists(cli);
        var commands = new FirstCommands(options, broker, dataDir, hasCli ? cli : "flymq-cli", File.Exists(Path.Combine(dataDir, AdminUser.FileName)));
        foreach (var line in commands.Lines())
        {
            output.WriteLine($"  {line}");
        }

        if (options.Audit.Enabled && hasCli)
        {
            output.WriteLine($"  {commands.Cli("audit list")}");
        }

        output.Flush();

        void WriteEndpoint(string name, bool isEnabled, ListenAddress listen, int? port, string path, bool hasTls = false)
        {
            if (isEnabled && port is null)
            {
                output.WriteLine($"  {name,-10} not served: {listen} could not be bound (see the log)");
            }
            else if (isEnabled && port is { } bound and not 0)
            {
                // Port 0 asks for any free port. The log names the one that was bound.
                output.WriteLine($"  {name,-10} {(hasTls ? "https" : "http")}://{HostPort.Join(listen.IsEveryAddress ? "localhost" : listen.Host, bound)}{path}");
            }
        }
    }
}
