using System.CommandLine;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Kubernetes;

/// <summary><c>flymq-cli cluster roll</c>, which the Helm chart runs after each upgrade.</summary>
internal static class RollCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public static Command Create()
    {
        var name = new Argument<string>("statefulset") { Description = "The name of the chart's StatefulSet." };
        var account = new Option<string>("--service-account")
        {
            Description = "The folder with token, ca.crt and namespace.",
            HelpName = "folder",
            DefaultValueFactory = _ => "/var/run/secrets/kubernetes.io/serviceaccount",
        };
        var command = new Command(
            "roll",
            "Restarts outdated pods, each when the cluster can spare it. Runs inside Kubernetes."
        )
        {
            name,
            account,
        };
        command.SetAction(
            async (parsed, cancellation) =>
            {
                HomeFolder.Ensure();
                using var api = new KubernetesApi(ServerOfPod(), parsed.GetRequiredValue(account));
                using var set = new StatefulSet(api, parsed.GetRequiredValue(name), cancellation);
                await RollAsync(set, TerminalConfiguration.Of(parsed), cancellation);
                return Exits.Ok;
            }
        );
        return command;
    }

    private static async Task RollAsync(StatefulSet set, Terminal terminal, CancellationToken cancellation)
    {
        HashSet<string> restarted = [];
        for (string? told = null; ; await Task.Delay(Pause, cancellation))
        {
            var news = await StepAsync(set, restarted);
            if (news is null)
            {
                terminal.Tell("No pod is outdated.");
                return;
            }

            if (news != told)
            {
                terminal.Tell(told = news);
            }
        }
    }

    /// <returns>What it has done, or waits for. Null when nothing is left.</returns>
    private static async Task<string?> StepAsync(StatefulSet set, HashSet<string> restarted)
    {
        try
        {
            var (names, pods) = await set.LookAsync();
            var (stop, wait) = RollRules.Next(names, pods);
            if (stop is not null)
            {
                await set.StopAsync(stop);
                restarted.Add(stop.Name);
                return $"Stopped {stop.Name}.";
            }

            // An upgrade that restarts no pod does not depend on their health.
            var missing = names.Intersect(restarted).Except(pods.Where(pod => pod.IsReady).Select(pod => pod.Name));
            return (wait ?? missing.Select(name => $"{name} is not ready.").FirstOrDefault()) is { } reason
                ? $"Waiting. {reason}"
                : null;
        }
        catch (ApiException error) when (error.IsTransient)
        {
            return $"Waiting. {error.Message}";
        }
    }

    private static Uri ServerOfPod() =>
        Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is { Length: > 0 } host
        && ushort.TryParse(
            Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT"),
            CultureInfo.InvariantCulture,
            out var port
        )
            ? new UriBuilder("https", host, port).Uri
            : throw new IOException(
                "This command runs in a pod, which has KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. The Helm chart starts it."
            );
}
