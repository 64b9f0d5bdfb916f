using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The command-line program, as somebody uses it on the broker's machine.</summary>
internal static class FlyMQCli
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static string Folder => Path.Combine(Repository.Root, "src/FlyMQ.Cli/bin/Release/net11.0");

    /// <param name="broker">The broker whose data folder <c>FLYMQ_DATA_DIR</c> names.</param>
    /// <param name="arguments">The arguments as they are typed.</param>
    public static async Task<ProgramRun> RunAsync(BrokerProcess broker, string arguments) => (await ShellAsync(broker, $"flymq-cli {arguments}")).Succeeded();

    /// <summary>Runs lines of a shell in which <c>/var/log</c> is a folder of their own.</summary>
    public static Task<ProgramRun> ShellAsync(BrokerProcess broker, string script) => ProgramRun.OfAsync(
        Programs.Require("unshare"),
        ["--map-root-user", "--mount", "bash", "-euo", "pipefail", "-c", $"mount -t tmpfs none /var/log\n{script}"],
        limit: Patience,
        environment: new Dictionary<string, string>
        {
            ["FLYMQ_DATA_DIR"] = broker.DataFolder, ["PATH"] = $"{Folder}:{Environment.GetEnvironmentVariable("PATH")}",
        });
}
