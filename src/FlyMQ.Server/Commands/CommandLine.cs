using System.CommandLine;
using System.CommandLine.Help;
using FlyMQ.Base.Text;
using FlyMQ.Hosting.Options;
using FlyMQ.Observability.Process;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Server.Commands;

/// <summary><c>flymq</c>, <c>flymq config print|check</c>, <c>flymq cluster secret|recover</c>, <c>flymq health</c>, <c>flymq version</c>. A flag for every configuration key.</summary>
internal static class CommandLine
{
    public const int Ok = 0;
    public const int Failed = 1;

    /// <summary>The exit code of everything that is wrong in how flymq was called or configured.</summary>
    public const int BadConfiguration = 2;

    /// <param name="run">Runs the broker until it ends, with what the configuration is to be warned about; the exit code.</param>
    public static async Task<int> RunAsync(
        IReadOnlyList<string> args, CommandOutput output, Func<BrokerOptions, IReadOnlyList<string>, Task<int>> run)
    {
        var config = new Option<string>("--config") { Description = $"The configuration file. Else {string.Join(", else ", ConfigLocations.Searched)}.", HelpName = "file", Recursive = true };
        var root = new RootCommand("A durable broker that speaks Kafka's protocol. Without a command it runs.")
        {
            config,
        };
        var flags = OptionKeys.All.Select(k => new Option<string>(k.Flag)
        {
            Hidden = true,
            Recursive = true,
            // A flag without a value switches on.
            Arity = k.Form == OptionForm.Boolean ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        }).ToList();
        flags.ForEach(root.Options.Add);

        async Task<int> WithConfig(ParseResult parsed, Func<EffectiveConfig, Task<int>> then, bool opensFiles = false, bool starts = false)
        {
            var loaded = starts ? await NetworkWait.LoadAsync(() => Load(parsed, config, flags, output), output) : Load(parsed, config, flags, output);
            loaded = opensFiles && loaded.Problems.Count == 0 ? loaded with { Problems = NamedFiles.ProblemsOf(loaded) } : loaded;
            loaded = opensFiles && loaded.Problems.Count == 0 ? await BucketProblems.AddToAsync(loaded) : loaded;
            if (loaded.Problems.Count == 0)
            {
                return await then(loaded);
            }

            Warn(loaded, output);
            output.Error.WriteLine($"flymq: {loaded.Problems.Count} {(loaded.Problems.Count == 1 ? "problem" : "problems")} in the configuration:");
            loaded.Problems.ToList().ForEach(p => output.Error.WriteLine($"  {p}"));
            // systemd starts no broker again that has ended with BadConfiguration.
            return starts && NetworkWait.MayHelp(loaded) ? Failed : BadConfiguration;
        }

        root.SetAction(parsed => WithConfig(parsed, loaded => run(loaded.Options!, loaded.Warnings), starts: true));

        root.Subcommands.Add(BackupCommand.Create(output, (parsed, then) => WithConfig(parsed, loaded => Task.FromResult(then(loaded.Options!)))));
        root.Subcommands.Add(RestoreCommand.Create(output, (parsed, then) => WithConfig(parsed, loaded => then(loaded.Options!))));

        var print = new Command("print", "Shows the effective configuration and where every value comes from; secrets are masked.");
        print.SetAction(parsed => WithConfig(parsed, loaded =>
        {
            Warn(loaded, output);
            ConfigPrint.Write(loaded, output.Out);
            return Task.FromResult(Ok);
        }));

        var check = new Command("check", "Checks the configuration, and the files and the bucket that it names.");
        check.SetAction(parsed => WithConfig(parsed, loaded =>
        {
            Warn(loaded, output);
            var tried = loaded.Options!.Bucket.Name is { } bucket ? $", and the bucket {bucket} works" : "";
            output.Out.WriteLine($"The configuration is good{tried}.");
            return Task.FromResult(Ok);
        }, opensFiles: true));

        var version = new Command("version", "Shows the version.");
        version.SetAction(_ => output.Out.WriteLine($"flymq {ProductVersion.Text}"));

        var secret = new Command("secret", "Prints a new secret for cluster.secret. Give all nodes the same one.");
        secret.SetAction(_ => output.Out.WriteLine(ClusterSecret.New()));

        var yes = new Option<bool>("--yes") { Description = "Recovers. Without it the command only says what may be missing." };
        var alone = new Option<bool>("--alone") { Description = "Makes the survivor a single node, which needs no new machines." };
        var recover = new Command("recover", "Makes a stopped voter a cluster again after the other two are lost for good. Takes the flags with which it ran.") { yes, alone };
        recover.SetAction(parsed => WithConfig(parsed, loaded => Task.FromResult(RecoverCommand.Run(loaded.Options!, parsed.GetValue(alone), parsed.GetValue(yes), output))));

        root.Subcommands.Add(new Command("cluster", "A cluster of three nodes or more.") { secret, recover });
        root.Subcommands.Add(new Command("config", "The configuration.") { print, check });
        root.Subcommands.Add(HealthCommand.Create(output, parsed => Load(parsed, config, flags, output)));
        root.Subcommands.Add(version);

        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new HelpWithKeys((HelpAction)help.Action!);
        // Unknown flags are reported with everything else that is wrong, by the loader.
        foreach (var command in new Command[] { root, print, check, recover })
        {
            command.TreatUnmatchedTokensAsErrors = false;
        }

        var parsed = root.Parse(WrittenArguments.WithEmptyValues(args), new ParserConfiguration { EnablePosixBundling = false, ResponseFileTokenReplacer = null });
        // The broker has its own way to end: signals must not be cut short after the library's two seconds.
        var invocation = new InvocationConfiguration
        {
            ProcessTerminationTimeout = null,
            EnableDefaultExceptionHandler = false,
            Output = output.Out,
            Error = output.Error,
        };
        if (parsed.Action is null || parsed.CommandResult.Command is { Subcommands.Count: > 0, Name: "config" or "cluster" })
        {
            // "flymq config" alone: say what there is.
            await root.Parse([.. args, "--help"]).InvokeAsync(invocation);
            return BadConfiguration;
        }

        // A flag without its value is the only mistake that only the parser sees; it is added to the others.
        return parsed.Action is System.CommandLine.Invocation.ParseErrorAction
            ? await WithConfig(parsed, _ => Task.FromResult(BadConfiguration))
            : await parsed.InvokeAsync(invocation);
    }

    private static void Warn(EffectiveConfig loaded, CommandOutput output)
    {
        foreach (var warning in loaded.Warnings)
        {
            output.Error.WriteLine($"warning: {warning}");
        }
    }

    private static EffectiveConfig Load(ParseResult parsed, Option<string> config, IReadOnlyList<Option<string>> flags, CommandOutput output)
    {
        var given = new List<KeyValuePair<string, string>>();
        foreach (var flag in flags)
        {
            if (parsed.GetResult(flag) is { Implicit: false } result && (result.Tokens.Count > 0 || flag.Arity.MinimumNumberOfValues == 0))
            {
                given.Add(new(flag.Name[2..], result.Tokens.Count == 0 ? "true" : result.Tokens[^1].Value));
            }
        }

        var problems = new List<ConfigProblem>();
        ReadUnmatched(parsed.UnmatchedTokens, given, problems);
        problems.AddRange(parsed.Errors.Select(e => new ConfigProblem("the command line", null, "flag", e.Message)));

        var named = parsed.GetResult(config) is { Tokens: [.., var token] } ? token.Value
            // Compose and Helm leave a variable empty that nobody has set.
            : output.Environment.GetValueOrDefault(ConfigLocations.Variable) is var variable && !string.IsNullOrWhiteSpace(variable) ? variable : null;
        ConfigFile? file = null;
        try
        {
            file = ConfigLocations.Read(named, output.Environment.GetValueOrDefault("HOME"));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            problems.Add(new ConfigProblem("--config", named, "file", $"cannot be read: {error.Message}"));
        }

        var loaded = OptionsLoader.Load(given, output.Environment, file, output.MemoryBytes, output.IsContainer, output.DiskBytesOf, output.Surroundings);
        return problems.Count == 0 ? loaded : loaded with { Problems = [.. problems, .. loaded.Problems], Options = null };
    }

    private static void ReadUnmatched(IReadOnlyList<string> tokens, List<KeyValuePair<string, string>> flags, List<ConfigProblem> problems)
    {
        for (var i = 0; i < tokens.Count; i++)
        {
            if (!tokens[i].StartsWith("--", StringComparison.Ordinal))
            {
                problems.Add(new ConfigProblem(tokens[i], null, "argument", "unknown; accepted: config print, config check, cluster secret, cluster recover, version, backup, restore, health, or nothing to run the broker"));
                continue;
            }

            var (name, value) = tokens[i].IndexOf('=', StringComparison.Ordinal) is > 0 and var at ? (tokens[i][2..at], tokens[i][(at + 1)..]) : (tokens[i][2..], "");
            // "--unknown value": the value belongs to it.
            if (value.Length == 0 && i + 1 < tokens.Count && !tokens[i + 1].StartsWith("--", StringComparison.Ordinal))
            {
                value = tokens[++i];
            }

            flags.Add(new(name, value));
        }
    }
}
