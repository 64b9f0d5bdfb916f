using System.Text.RegularExpressions;
using FlyMQ.Security;

namespace FlyMQ.Hosting.Options;

/// <summary>Shows listeners that are written as in Kafka in FlyMQ's form.</summary>
internal static partial class KafkaListeners
{
    /// <summary>Null unless the key is about listeners and the text has Kafka's form.</summary>
    public static string? Advice(OptionKey key, string text)
    {
        var items = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var pattern =
            key == SecurityKeys.Protocols ? Kind()
            : key == BrokerKeys.Listeners || key == BrokerKeys.Advertised ? Listener()
            : null;
        if (pattern is null || items.Length == 0 || !items.All(pattern.IsMatch))
        {
            return null;
        }

        var entries = items
            .Select(item => pattern.Match(item).Groups)
            .Select(parts => (Name: parts["name"].Captures[0].Value, Kind: parts["kind"].Value, parts["value"].Value))
            // The quorum has keys of its own.
            .Where(entry => entry.Name != "CONTROLLER")
            .ToList();
        var secured = Enum.GetValues<SecurityProtocol>().Where(p => p != SecurityProtocol.Plaintext);
        var kinds = entries
            .Where(entry => key == BrokerKeys.Listeners && secured.Any(protocol => protocol.Text == entry.Kind))
            .Select(entry => (entry.Name, entry.Kind))
            .ToList();
        var values = entries.Select(entry => (entry.Name, entry.Value is [':', ..] ? $"*{entry.Value}" : entry.Value));
        return $"is Kafka's form; FlyMQ's is {Both(key, [.. values])}"
            + (kinds.Count > 0 ? $", with {Both(SecurityKeys.Protocols, kinds)}" : "");
    }

    private static string Both(OptionKey key, List<(string Name, string Value)> entries) =>
        $"{key.Flag} {string.Join(',', entries.Select(e => $"{e.Name.ToLowerInvariant()}={e.Value}"))} (in the file "
        + $"{{ {string.Join(", ", entries.Select(e => $"\"{e.Name.ToLowerInvariant()}\": \"{e.Value}\""))} }})";

    [GeneratedRegex(@"^((?<name>\w+)=)?(?<name>(?<kind>\w+))://(?<value>\S*:[0-9]+)$")]
    private static partial Regex Listener();

    [GeneratedRegex(@"^(?<name>\w+):(?<value>\w+)$")]
    private static partial Regex Kind();
}
