using System.Text;
using FlyMQ.Compatibility.ApacheTools;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Documentation;

/// <summary>
/// Every command of some pages, run as it stands there, from top to bottom, as a newcomer would: in a network of its own, where all the documented ports are free.
/// A block whose first line says that it wants a terminal of its own runs on beside the others.
/// </summary>
public sealed class DocumentedCommands
{
    private const string OwnTerminal = "# in a terminal of its own";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    /// <summary>Kafka's own scripts, with the classes behind them.</summary>
    private static readonly Dictionary<string, string> KafkaScripts = new() { ["kafka-configs.sh"] = Tool.Configs, ["kafka-acls.sh"] = Tool.Acls, ["kafka-consumer-groups.sh"] = Tool.ConsumerGroups };

    [Fact]
    [Trait("long", "observability")]
    public async Task Every_command_of_the_observability_page_does_what_the_page_says() => await RunAsync(await PageAsync(
        "docs/monitoring.md", ["curl", "jq", "kcat", "prometheus", "promtool", "pgrep", "dotnet-counters"], ["./run.sh", "flymq_consumer_group_lag"]));

    [Fact]
    [Trait("long", "clients")]
    public async Task Every_command_of_the_security_page_does_what_the_page_says_beside_the_broker_of_the_README()
    {
        var page = await PageAsync("docs/security.md", ["openssl", "curl", "kcat"], ["./run.sh --config", "kafka-acls.sh", "flymq-cli audit verify"]);
        var readme = ShellBlocks.Of(await TextOfAsync("README.md"));
        var twoListeners = (await TextOfAsync("docs/security.md")).Split("```json\n")[1].Split("```")[0];
        string[] blocks =
        [
            $"{OwnTerminal}\n{readme[0].Split('\n')[0]}",
            "until curl --silent --fail localhost:9095/ready; do kill -0 $! && sleep 0.1; done",
            readme.First(block => block.Contains("./flymq-cli", StringComparison.Ordinal)),
            .. page,
            $"kill \"$(cat data/guarded/.lock)\"\nflock data/guarded/.lock true\ncat > data/guarded.json << 'END'\n{twoListeners}END",
            page.Single(block => block.StartsWith(OwnTerminal, StringComparison.Ordinal)),
            """
            until curl --silent --fail localhost:19095/ready; do kill -0 $! && sleep 0.1; done
            kcat -C -b localhost:19092 -t orders -e | grep -x 10
            kcat -L -b localhost:19192 $tls -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=admin -X sasl.password=second-secret | grep broker.example.org:19192
            """,
        ];
        await RunAsync(blocks, AddKafkaScriptsAsync);
    }

    [Fact]
    [Trait("long", "clients")]
    public async Task Every_command_of_the_first_steps_and_of_the_everyday_page_works()
    {
        Require(["kcat", "curl"]);
        var firstSteps = Assert.Single(ShellBlocks.Of(await TextOfAsync("README.md")), block => block.Contains("./flymq-cli", StringComparison.Ordinal));
        await RunAsync(
        [
            $"{OwnTerminal}\nflymq --data_dir data",
            "until curl --silent --fail localhost:9095/ready; do kill -0 $! && sleep 0.1; done",
            $"{{\n{firstSteps}\n}} | grep -x hello",
            .. ShellBlocks.Of(await TextOfAsync("docs/everyday.md")),
            """
            [ "$(kcat -C -b localhost:9092 -t greetings -eq)" = hello ]
            [ "$(kcat -C -b localhost:9092 -t orders -eq -f '%s\n' | sort -n | paste -sd ' ')" = '{"total": 42} 6 7 8 9 10' ]
            until grep -q '1 of 1 node up' "$TMPDIR"/*.log; do kill -0 $! && sleep 0.1; done
            [ "$(flymq-cli consume greetings --follow --limit 1)" = hello ]
            seq 100000 | flymq-cli produce greetings --partition 0
            flymq-cli consume greetings --follow | head -n 1
            source <(flymq-cli completion bash)
            COMP_LINE='flymq-cli topics describe gre' COMP_POINT=29 _flymq_cli flymq-cli gre
            [ "${COMPREPLY[*]}" = greetings ]
            """,
        ], AddKafkaScriptsAsync);
    }

    [Fact]
    public async Task Every_command_of_the_schemas_page_prints_what_the_page_says()
    {
        var blocks = await PageAsync("docs/schemas.md", ["curl", "jq"], ["/compatibility/subjects/", "IMPORT"]);
        // A comment that begins with an arrow has what its block prints.
        static string Checked(string block) =>
            $"{{\n{block}\n}} > \"$TMPDIR/printed\"\ndiff \"$TMPDIR/printed\" - << 'PRINTED'\n"
            + string.Concat(block.Split('\n').Where(line => line.StartsWith("# →", StringComparison.Ordinal)).Select(line => $"{line[Math.Min(4, line.Length)..]}\n")) + "PRINTED";
        await RunAsync([$"{OwnTerminal}\nflymq --data_dir data", "until curl --silent --fail localhost:9095/ready; do kill -0 $! && sleep 0.1; done", .. blocks.Select(Checked)]);
    }

    [Fact]
    public Task Every_command_of_the_banner_works()
    {
        Require(["kcat"]);
        return RunAsync(
        [
            $"{OwnTerminal}\n./run.sh",
            """
            until grep -qs 'flymq-cli audit list' "$TMPDIR/1.log"; do kill -0 $! && sleep 0.1; done
            sed '1,/^Try:/d' "$TMPDIR/1.log" | grep '^  ' > "$TMPDIR/banner"
            bash -e "$TMPDIR/banner" > "$TMPDIR/shown"
            grep -x hello "$TMPDIR/shown"
            grep 'topic.create.*Topic:greetings' "$TMPDIR/shown"
            """,
        ]);
    }

    [Fact]
    [Trait("long", "growth")]
    public async Task The_trial_cluster_gives_a_record_back_while_a_node_is_killed()
    {
        Require(["kcat"]);
        var trial = ShellBlocks.Of(await TextOfAsync("docs/cluster.md"))[0];
        await RunAsync(
        [
            $"{OwnTerminal}\nCLUSTER_DIR=$root/data/cluster {trial}",
            """
            until grep -qs 'Ctrl-C ends' "$TMPDIR/1.log"; do kill -0 $! && sleep 0.1; done
            sed '1,/^Try:/d' "$TMPDIR/1.log" | grep '^  ' > "$TMPDIR/banner"
            bash -e "$TMPDIR/banner" | grep -x hello
            eval "$(sed -n 's/^Kill node 2: *//p' "$TMPDIR/1.log")"
            eval "$(tail -n 1 "$TMPDIR/banner")" | grep -x hello
            """,
        ]);
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task Every_command_of_the_way_from_Kafka_does_what_the_page_says()
    {
        Require(["kcat", "curl", "jq", "openssl", "java"]);
        var blocks = ShellBlocks.Of(await TextOfAsync("docs/migrate.md"));
        // The script runs the blocks in their order, each between its own preparations and checks.
        await RunAsync([$"export KAFKA_PEER='{Installed.RequireKafka()}'\nsource '{SuiteEnvironment.HelperPath("mirror/migrate.sh")}'"], async folder =>
        {
            await AddKafkaScriptsAsync(folder);
            await Task.WhenAll(blocks.Select((block, i) => File.WriteAllTextAsync(Path.Combine(folder, $"block-{i + 1}"), $"{block}\n")));
        });
    }

    private static async Task AddKafkaScriptsAsync(string folder)
    {
        var runClass = Installed.KafkaScript("run-class.sh");
        foreach (var (name, tool) in KafkaScripts)
        {
            var script = Path.Combine(folder, name);
            await File.WriteAllTextAsync(script, $"#!/bin/sh\nKAFKA_PEER='{Installed.Kafka}' exec '{runClass}' {tool} \"$@\"\n");
            File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
    }

    private static void Require(string[] programs)
    {
        SuiteEnvironment.OnlyFlyMQ();
        foreach (var program in (string[])["unshare", "ip", .. programs])
        {
            Programs.Require(program);
        }
    }

    /// <param name="path">The page, from the repository's root.</param>
    /// <param name="programs">Programs that it needs.</param>
    /// <param name="parts">Parts of commands that it has. A page without commands would pass.</param>
    /// <returns>Its blocks of commands.</returns>
    private static async Task<IReadOnlyList<string>> PageAsync(string path, string[] programs, string[] parts)
    {
        Require(programs);
        var page = await TextOfAsync(path);
        var blocks = ShellBlocks.Of(page);
        Assert.All(parts, part => Assert.Contains(blocks, b => b.Contains(part, StringComparison.Ordinal)));
        Assert.Empty(ShellBlocks.CommandsInProse(page));
        return blocks;
    }

    private static Task<string> TextOfAsync(string path) => File.ReadAllTextAsync(Path.Combine(Repository.Root, path));

    /// <param name="addPrograms">Adds programs to a folder of the path.</param>
    private static async Task RunAsync(IReadOnlyList<string> blocks, Func<string, Task>? addPrograms = null)
    {
        var folder = Directory.CreateTempSubdirectory("flymq-documented-");
        var data = new DirectoryInfo(Path.Combine(Repository.Root, "data"));
        var hadData = data.Exists;
        data.Create();
        try
        {
            if (addPrograms is not null)
            {
                await addPrograms(folder.FullName);
            }

            var run = await ProgramRun.OfAsync(
                Programs.Require("unshare"),
                // Processes that still run when the script ends are killed with its process namespace.
                ["--map-root-user", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c", Script(blocks)],
                limit: Patience,
                folder: Repository.Root,
                environment: new Dictionary<string, string>
                {
                    ["TMPDIR"] = folder.FullName,
                    ["PATH"] = $"{folder.FullName}:{Repository.Root}/src/FlyMQ.Server/bin/Release/net11.0:{Environment.GetEnvironmentVariable("PATH")}",
                });
            Assert.True(run.ExitCode == 0, $"exit code {run.ExitCode}\n{run.Output}\n{run.Error}\n{Logs(folder)}");
        }
        finally
        {
            folder.Delete(recursive: true);
            if (!hadData)
            {
                data.Delete();
            }
        }
    }

    // The data folder of run.sh is one of the script's own.
    private static string Script(IReadOnlyList<string> blocks)
    {
        var script = new StringBuilder("set -euo pipefail\nip link set lo up\nroot=$PWD\nmount -t tmpfs none data\n");
        foreach (var (number, block) in blocks.Index())
        {
            // Each begins where the page's reader is: at the root of the repository.
            script.Append("cd \"$root\"\n").Append("echo '== block ").Append(number + 1).Append("' >&2\n");
            if (block.StartsWith(OwnTerminal, StringComparison.Ordinal))
            {
                script.Append("(\n").Append(block).Append("\n) > \"$TMPDIR/").Append(number + 1).Append(".log\" 2>&1 &\n");
            }
            else
            {
                script.Append("set -x\n").Append(block).Append("\n{ set +x; } 2> /dev/null\n");
            }
        }

        return script.ToString();
    }

    private static string Logs(DirectoryInfo folder) =>
        string.Join('\n', folder.GetFiles("*.log").OrderBy(f => f.Name, StringComparer.Ordinal).Select(f => $"-- {f.Name}\n{string.Join('\n', File.ReadLines(f.FullName).TakeLast(40))}"));
}
