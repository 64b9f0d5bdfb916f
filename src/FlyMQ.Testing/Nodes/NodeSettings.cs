using System.Security.Cryptography;
using System.Text.RegularExpressions;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Testing.Nodes;

/// <summary>Makes the configuration of each node from the user's settings. No variable or file is read.</summary>
internal static partial class NodeSettings
{
    public const int Voters = 3;

    /// <summary>The limits of a node follow this, not the machine. None of it is taken in advance.</summary>
    private const long MemoryBytes = 1L << 30;

    private const string AnyPort = "127.0.0.1:0";

    private static readonly (string Key, string Value)[] Defaults =
    [
        ("listeners", $"clients={AnyPort}"),
        ("storage.sync", "none"),
        ("storage.min_free_bytes", "0"),
        ("storage.tail_memory_bytes", "16777216"),
        ("storage.journal_file_bytes", "4194304"),
        ("storage.journal_bytes", "67108864"),
        ("storage.direct_writes", "false"),
        ("storage.huge_pages", "false"),
        ("storage.scheduler_hints", "false"),
        ("network.sendfile", "false"),
        ("groups.initial_rebalance_delay_ms", "0"),
        ("groups.min_session_timeout_ms", "100"),
        ("groups.consumer.heartbeat_interval_ms", "100"),
        ("groups.consumer.min_heartbeat_interval_ms", "10"),
        ("groups.consumer.min_session_timeout_ms", "100"),
        ("groups.consumer.assignment_interval_ms", "0"),
        ("groups.share.heartbeat_interval_ms", "100"),
        ("groups.share.min_heartbeat_interval_ms", "10"),
        ("groups.share.min_session_timeout_ms", "100"),
        ("groups.share.min_record_lock_duration_ms", "1000"),
        ("offsets.topic_num_partitions", "1"),
        ("transactions.topic_num_partitions", "1"),
        ("audit.enabled", "false"),
        ("admin.enabled", "false"),
        ("admin.listen", AnyPort),
        ("schemas.listen", AnyPort),
        ("observability.metrics.enabled", "false"),
        ("observability.metrics.listen", AnyPort),
        ("health.enabled", "false"),
        ("health.canary_enabled", "false"),
    ];

    /// <param name="folder">Each node's data goes into a folder within it.</param>
    /// <exception cref="ArgumentException">Lists all that is wrong with the settings.</exception>
    public static List<EffectiveConfig> Of(int count, IDictionary<string, string> settings, string folder, Ports ports)
    {
        ThrowIfAny([.. settings.Select(ProblemOf).OfType<string>()]);
        var common = Defaults.ToDictionary(StringComparer.Ordinal);
        common["security.admin_password"] = RandomNumberGenerator.GetHexString(32);
        foreach (var (key, value) in settings)
        {
            common[key] = value;
        }

        var ids = Enumerable.Range(1, count).ToList();
        var addresses = ids.ToDictionary(id => id, _ => count == 1 ? AnyPort : $"127.0.0.1:{ports.Take()}");
        if (count > 1)
        {
            common["cluster.nodes"] = string.Join(',', ids.Take(Voters).Select(id => $"{id}={addresses[id]}"));
            common["cluster.secret"] = RandomNumberGenerator.GetHexString(64);
        }

        return ids.ConvertAll(id =>
        {
            var own = new Dictionary<string, string>(common, StringComparer.Ordinal)
            {
                ["data_dir"] = Path.Combine(folder, $"{id}"),
                ["node.id"] = $"{id}",
                ["listeners"] = PortZero().Replace(common["listeners"], _ => $":{ports.Take()}"),
                ["schemas.listen"] = PortZero().Replace(common["schemas.listen"], _ => $":{ports.Take()}"),
                [count == 1 ? "metadata.listen" : "cluster.address"] = addresses[id],
            };
            var config = OptionsLoader.Load(own, [], file: null, MemoryBytes, surroundings: Surroundings.OfMachine);
            ThrowIfAny([.. config.Problems.Select(problem => $"{problem with { Source = "setting" }}")]);
            return config;
        });
    }

    private static string? ProblemOf(KeyValuePair<string, string> setting) =>
        setting switch
        {
            { Value: null } => $"{setting.Key} has no value",
            _ when OptionKeys.Find(setting.Key) is null => null,
            { Key: "data_dir" or "node.id" or "metadata.listen" } =>
                $"{setting.Key} cannot be set: FlyMQ.Testing chooses it",
            _ when setting.Key.StartsWith("cluster.", StringComparison.Ordinal) =>
                $"{setting.Key} cannot be set: FlyMQCluster chooses it",
            _ when setting.Key == "logging.format" || setting.Key.StartsWith("health.", StringComparison.Ordinal) =>
                $"{setting.Key} cannot be set: it belongs to the program flymq",
            _ => null,
        };

    private static void ThrowIfAny(List<string> problems)
    {
        if (problems.Count > 0)
        {
            throw new ArgumentException($"The settings are not accepted:\n{string.Join('\n', problems)}");
        }
    }

    [GeneratedRegex(@":0(?=\s*(,|$))")]
    private static partial Regex PortZero();
}
