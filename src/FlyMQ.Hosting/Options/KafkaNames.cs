using System.Globalization;
using FlyMQ.Broker.Network;
using FlyMQ.Metadata.Configs;
using FlyMQ.Security;

namespace FlyMQ.Hosting.Options;

/// <summary>The configuration as Kafka's tools know it.</summary>
internal static class KafkaNames
{
    /// <param name="isSet">Whether a key has a value from outside. Keys without one are listed only if their default is not Kafka's.</param>
    public static IReadOnlyDictionary<string, string> Of(OptionValues values, Func<OptionKey, bool> isSet)
    {
        var configs = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var key in OptionKeys.All)
        {
            if (key.KafkaName is { } name && (isSet(key) || !IsTopicDefault(key)))
            {
                configs[name] = values.Text(key);
            }
        }

        // Values whose text differs between Kafka's configuration and ours, or that have two names.
        var listeners = ListenerOptions.Of(values);
        configs["listeners"] = List(listeners, l => $"{Name(l)}://{(l.Address.Host == "*" ? "" : HostPort.Bracketed(l.Address.Host))}:{Number(l.Address.Port)}");
        configs["advertised.listeners"] = List(listeners, l => $"{Name(l)}://{HostPort.Bracketed(l.Advertised.Host)}:{Number(l.Advertised.Port ?? l.Address.Port)}");
        configs["listener.security.protocol.map"] = List(listeners, l => $"{Name(l)}:{l.Protocol.Text}");
        configs["inter.broker.listener.name"] = (values.Get(BrokerKeys.InterBroker) ?? listeners[0].Name).ToUpperInvariant();
        configs["log.dir"] = configs["log.dirs"];
        configs["broker.id"] = configs["node.id"];

        foreach (var (name, value) in configs.ToList())
        {
            if ((BrokerConfigs.Table.Find(name)?.Default ?? "") == value)
            {
                configs.Remove(name);
            }
        }

        return configs;
    }

    // A topic default that nobody set must not look like one: log.retention.ms would hide a log.retention.hours.
    private static bool IsTopicDefault(OptionKey key) => TopicKeys.Defaults.Any(d => ReferenceEquals(d, key));

    private static string Name(ListenerOptions listener) => listener.Name.ToUpperInvariant();

    private static string Number(int port) => port.ToString(CultureInfo.InvariantCulture);

    private static string List(IReadOnlyList<ListenerOptions> listeners, Func<ListenerOptions, string> text) => string.Join(',', listeners.Select(text));
}
