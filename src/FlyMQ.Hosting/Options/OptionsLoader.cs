using FlyMQ.Base.Platforms;
using FlyMQ.Broker.Network;

namespace FlyMQ.Hosting.Options;

/// <summary>Flag over environment over file over default; everything that is wrong is found in one go.</summary>
public static class OptionsLoader
{
    private const string Prefix = "FLYMQ_";

    /// <summary>Variables with our prefix that are not keys: where the file is, and what the scripts beside the binary read.</summary>
    private static readonly string[] OtherVariables = [ConfigLocations.Variable, DefaultDataDir, AdminPassword, Platform.Switch, "FLYMQ_WRITE_DOCS"];

    /// <summary>The data folder where no flag, variable or file names one. <c>run.sh</c> sets it to a folder that needs no root.</summary>
    private const string DefaultDataDir = "FLYMQ_DEFAULT_DATA_DIR";

    /// <summary>The short name of <see cref="SecurityKeys.AdminPassword"/>'s variable, which the command line reads as well.</summary>
    private const string AdminPassword = "FLYMQ_ADMIN_PASSWORD";

    /// <param name="flags">Names without the dashes, unknown ones included; a later one wins.</param>
    /// <param name="memoryBytes">The memory that the process may have. Some defaults follow it.</param>
    /// <param name="isContainer">True if that is less than the machine has.</param>
    /// <param name="diskBytesOf">Returns the size of a folder's disk. Some defaults follow it.</param>
    public static EffectiveConfig Load(
        IEnumerable<KeyValuePair<string, string>> flags, IEnumerable<KeyValuePair<string, string>> environment, ConfigFile? file, long memoryBytes = long.MaxValue, bool isContainer = false,
        Func<string, long?>? diskBytesOf = null, Surroundings? surroundings = null)
    {
        var problems = new List<ConfigProblem>();
        var warnings = new List<string>();
        // Weakest first: a later setting of the same key wins.
        var settings = new List<OptionSetting>();

        surroundings ??= Surroundings.None;
        file?.Read(settings, problems);
        var placesInFile = settings.Select(s => s.Source).ToHashSet();
        ReadEnvironment(environment, settings, warnings);
        ReadFlags(flags, settings, problems);
        // Weaker than all of ours.
        settings.InsertRange(0, OtelVariables.Read(environment, settings, warnings));
        settings.InsertRange(
            0, environment.Where(v => v.Key == DefaultDataDir).Select(v => new OptionSetting(BrokerKeys.DataDir, v.Value, $"environment {DefaultDataDir}")));
        settings.InsertRange(
            0, environment.Where(v => v.Key == AdminPassword).Select(v => new OptionSetting(SecurityKeys.AdminPassword, v.Value, $"environment {AdminPassword}")));
        if (surroundings.OwnDataDir is { } own)
        {
            settings.Insert(0, new OptionSetting(BrokerKeys.DataDir, own, $"default for a user who may not write to {BrokerKeys.DataDir.Default}"));
        }

        var values = new Dictionary<OptionKey, object?>();
        var holds = new Dictionary<OptionKey, OptionSetting>();
        var written = new WrittenValues(environment.FirstOrDefault(v => v.Key == "HOME").Value, surroundings, problems, warnings);
        foreach (var setting in settings.Select(written.Clean).OfType<OptionSetting>())
        {
            Take(setting);
        }

        if (surroundings.OwnDataDir is { } fresh && settings.Count(s => s.Key == BrokerKeys.DataDir) == 1 && !surroundings.Exists(fresh) && surroundings.Exists(BrokerKeys.DataDir.Default))
        {
            warnings.Add($"{BrokerKeys.DataDir.Default} exists, but this user may not write there. The broker begins empty in {fresh}. If you want the other folder, give it to this user.");
        }

        foreach (var setting in ClusterKeys.DefaultsOf(values, surroundings))
        {
            Take(setting);
        }

        MemoryDefaults.Of(memoryBytes, isContainer, values).ForEach(Take);
        if (MemoryDefaults.WarningOf(memoryBytes) is { } tooLittle)
        {
            warnings.Add(tooLittle);
        }

        if (diskBytesOf is not null)
        {
            DiskDefaults.Of(diskBytesOf, values).ForEach(Take);
        }

        foreach (var setting in holds.Values.Where(s => s.Key.NotThereYet))
        {
            warnings.Add($"{setting.Key.Name} ({setting.Source}) has no effect yet.");
        }

        // A configuration from before there was an admin API or a registry may use their ports for something else.
        foreach (var (name, enabled, listen) in new[] { ("admin API", AdminKeys.Enabled, AdminKeys.Listen), ("schema registry", SchemaKeys.Enabled, SchemaKeys.Listen) })
        {
            var isChosen = holds.TryGetValue(listen, out var given) && !MayBePreset(given);
            if (!holds.ContainsKey(enabled) && !isChosen && OptionRules.OtherUserOfPort(new OptionValues(values), listen) is { } user)
            {
                Take(new OptionSetting(enabled, "false", $"default while {user} has its port"));
                warnings.Add($"The {name} is off, because {user} has its port {listen.Default.Port}. Give it another one with {listen}.");
            }
        }

        var typed = new OptionValues(values);
        OptionRules.Check(typed, key => holds.GetValueOrDefault(key)?.Source ?? "default", problems);
        if (ClusterKeys.ProblemOf(typed, isSecretGiven: holds.GetValueOrDefault(ClusterKeys.Secret) is { Text.Length: > 0 }) is var (wrong, what))
        {
            problems.Add(new ConfigProblem(wrong.Name, typed.Text(wrong), holds.GetValueOrDefault(wrong)?.Source ?? "default", what) { MayPass = wrong == NodeKeys.Id && ClusterKeys.IsCluster(typed) });
        }

        var options = problems.Count == 0 ? new BrokerOptions(typed, values.ContainsKey) { MemoryBytes = memoryBytes } : null;
        if (options is not null && LastingMemory.WarningOf(options) is { } tooMuch)
        {
            warnings.Add(tooMuch);
        }

        return new EffectiveConfig(
            [.. OptionKeys.All.Select(k => holds.TryGetValue(k, out var s) ? new OptionEntry(k, s.Text, s.Source) : new OptionEntry(k, k.DefaultText, "default"))],
            problems,
            warnings,
            options);

        // The chart gives the registry this address in a variable, and the image in a file that has no other use for the port.
        bool MayBePreset(OptionSetting setting) => setting.Key == SchemaKeys.Listen && setting.Text == "*:8081"
            && (placesInFile.Contains(setting.Source)
                ? OptionRules.OtherUserOfPort(new(values.Where(v => holds.TryGetValue(v.Key, out var s) && placesInFile.Contains(s.Source)).ToDictionary()), SchemaKeys.Listen) is null
                : setting.Source.StartsWith("environment", StringComparison.Ordinal));

        // Once, so that the rules judge the addresses that are bound.
        ListenAddress Resolved(ListenAddress address, OptionSetting setting)
        {
            var resolved = address.Resolved(surroundings.Resolve);
            if (resolved is null)
            {
                problems.Add(new ConfigProblem(setting.Key.Name, setting.Text, setting.Source, $"the host name {address.Host} has no address; accepted: {ListenAddress.AcceptedForms}") { MayPass = true });
            }

            return resolved ?? new ListenAddress("localhost", address.Port);
        }

        void Take(OptionSetting setting)
        {
            holds[setting.Key] = setting;
            if (setting.Key.TryRead(setting.Text, out var value))
            {
                values[setting.Key] = value switch
                {
                    ListenAddress one => Resolved(one, setting),
                    IReadOnlyDictionary<string, ListenAddress> named => new OrderedDictionary<string, ListenAddress>(
                        named.Select(l => KeyValuePair.Create(l.Key, Resolved(l.Value, setting))), StringComparer.OrdinalIgnoreCase),
                    _ => value,
                };
            }
            else
            {
                // Also where a stronger source overrules it: what is written wrong is wrong.
                problems.Add(ConfigProblem.NotAccepted(setting.Key, setting.Text, setting.Source));
            }
        }
    }

    private static void ReadEnvironment(IEnumerable<KeyValuePair<string, string>> environment, List<OptionSetting> settings, List<string> warnings)
    {
        foreach (var (name, text) in environment.Where(v => v.Key.StartsWith(Prefix, StringComparison.Ordinal)).OrderBy(v => v.Key, StringComparer.Ordinal))
        {
            if (OptionKeys.FindEnvironment(name) is { } key)
            {
                settings.Add(new OptionSetting(key, text, $"environment {name}"));
            }
            else if (!OtherVariables.Contains(name, StringComparer.Ordinal))
            {
                // Only a warning: Kubernetes puts variables of a service called "flymq" into every container of its namespace.
                var nearest = OptionKeys.Nearest(name[Prefix.Length..].ToLowerInvariant().Replace('_', '.'));
                warnings.Add($"The environment variable {name} is no key and is ignored; the nearest one is {nearest.EnvironmentName}.");
            }
        }
    }

    private static void ReadFlags(IEnumerable<KeyValuePair<string, string>> flags, List<OptionSetting> settings, List<ConfigProblem> problems)
    {
        foreach (var (name, text) in flags)
        {
            if (OptionKeys.Find(name) is { } key)
            {
                settings.Add(new OptionSetting(key, text, $"flag {key.Flag}"));
            }
            else
            {
                problems.Add(ConfigProblem.Unknown(name, text.Length == 0 ? null : text, $"flag --{name}"));
            }
        }
    }
}
