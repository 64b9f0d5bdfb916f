using System.Globalization;
using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class ClusterKeys
{
    public const string HowToMakeSecret = "\"flymq cluster secret\" prints a new one";

    public static readonly OptionSection Section = new(
        "cluster",
        "The nodes of a cluster. All of them get the same list and secret. Without these keys a broker is a single node."
    );

    public static readonly OptionKey<IReadOnlyList<ClusterNode>> Nodes = Section.Key(
        "nodes",
        new NodesType(),
        [],
        "Each voter's id, and the address at which the others reach it. A voter listens on the port of its entry. "
            + "A node with another id joins as an observer. Host names are resolved again at each connect."
    );

    public static readonly OptionKey<string?> Address = Section.Key(
        "address",
        OptionalText("host or host:port", text => AdvertisedAddress.TryParse(text, out _)),
        null,
        "Where the other nodes reach this one. A voter's default is its entry in cluster.nodes. Any other node takes "
            + "its IP address on the route to the voters, and the port of metadata.listen or else of the first voter. "
            + "On loopback it takes a free port."
    );

    public static readonly OptionKey<string?> Secret = Section.Key(
        "secret",
        OptionalText($"at least {ClusterSecret.MinLength} characters; {HowToMakeSecret}", text =>
            text.Length >= ClusterSecret.MinLength
        ),
        null,
        "The nodes derive mutual TLS from it. Whoever knows it can read and change everything. "
            + "Other users of a machine can see flags, so prefer the variable or secret_file.",
        secret: true
    );

    public static readonly OptionKey<string?> SecretFile = Section.Key(
        "secret_file",
        OptionalText("a file's path", _ => true),
        null,
        "A file that holds the secret. White space around it does not count."
    );

    public static bool IsCluster(OptionValues values) => values.Get(Nodes).Count > 1;

    public static ClusterOptions Read(OptionValues values) =>
        new()
        {
            Nodes = values.Get(Nodes),
            Self = SelfOf(values, port: values.Get(MetadataKeys.Listen).Port),
            Secret = values.Get(Secret),
            SecretFile = values.Get(SecretFile),
        };

    /// <summary>The defaults that follow from this node's entry, as settings for the keys that have none.</summary>
    /// <remarks>Each setting has to be taken before the next one is asked for.</remarks>
    public static IEnumerable<OptionSetting> DefaultsOf(
        IReadOnlyDictionary<OptionKey, object?> set,
        Surroundings surroundings
    )
    {
        const string Source = "default in a cluster";
        var values = new OptionValues(set);
        if (!IsCluster(values))
        {
            yield break;
        }

        var voters = values.Get(Nodes);
        if (SelfOf(values, port: 0) is null && HostTowards(voters, surroundings) is { } found)
        {
            yield return new OptionSetting(Address, HostPort.Bracketed(found), Source);
        }

        if (SelfOf(values, voters[0].IsLoopback ? 0 : voters[0].Port) is not { } own)
        {
            yield break;
        }

        foreach (var (key, text) in ReplicationKeys.ClusterDefaults.Where(setting => !set.ContainsKey(setting.Key)))
        {
            yield return new OptionSetting(key, text, Source);
        }

        if (!set.ContainsKey(MetadataKeys.Listen))
        {
            // A name may lead to another address tomorrow, and an address may be one of a NAT.
            var host = own.IsLoopback ? $"{(own.Address as IPEndPoint)?.Address ?? IPAddress.Loopback}" : "*";
            yield return new OptionSetting(MetadataKeys.Listen, HostPort.Join(host, own.Port), Source);
        }

        // Clients need all nodes, and "localhost" would lead them to their own machine for each.
        if (!set.ContainsKey(BrokerKeys.Listeners) && !own.IsLoopback)
        {
            var listeners = BrokerKeys.Listeners.Default.Select(listener => $"{listener.Key}=*:{listener.Value.Port}");
            yield return new OptionSetting(BrokerKeys.Listeners, string.Join(',', listeners), Source);
        }

        var advertised = values.Get(BrokerKeys.Advertised);
        var missing = values
            .Get(BrokerKeys.Listeners)
            .Where(listener => listener.Value.IsEveryAddress && !advertised.ContainsKey(listener.Key))
            .Select(listener => $"{listener.Key}={HostPort.Bracketed(HostOf(listener.Key))}")
            .ToList();
        if (missing.Count > 0)
        {
            var all = advertised.Select(given => $"{given.Key}={given.Value}").Concat(missing);
            yield return new OptionSetting(BrokerKeys.Advertised, string.Join(',', all), Source);
        }

        string HostOf(string listener) =>
            values.Get(SecurityKeys.Protocols).GetValueOrDefault(listener).IsEncrypted
                ? CertifiedHost.Of(own.Host, values.Get(TlsKeys.CertificateFile), surroundings)
                : own.Host;
    }

    /// <summary>What is wrong with the keys together; null if nothing is.</summary>
    public static (OptionKey Key, string What)? ProblemOf(OptionValues values, bool isSecretGiven)
    {
        var (nodes, id) = (values.Get(Nodes), values.Get(NodeKeys.Id));
        var doubledId = nodes.CountBy(node => node.Id).FirstOrDefault(count => count.Value > 1);
        var addresses = nodes.CountBy(node => HostPort.Join(node.Host, node.Port), StringComparer.OrdinalIgnoreCase);
        var doubledAddress = addresses.FirstOrDefault(count => count.Value > 1);
        var hasFile = values.Get(SecretFile) is not null;
        return nodes.Count switch
        {
            0 => null,
            _ when doubledId.Value > 1 => (Nodes, $"names node {doubledId.Key} twice; accepted: an id for each node"),
            _ when doubledAddress.Value > 1 => (
                Nodes,
                $"names {doubledAddress.Key} twice; accepted: an address for each node"
            ),
            not (1 or 3) => (
                Nodes,
                $"names {nodes.Count} nodes; accepted: 3 for a cluster, or 1. It lists only the voters: an observer "
                    + "gets the same list, and an id that is not in it"
            ),
            3 when SelfOf(values, port: 0) is null => (
                NodeKeys.Id,
                $"is not in {Nodes.Name}, and this machine finds no route to those voters; accepted: "
                    + $"{string.Join(", ", nodes.Select(node => node.Id))}, or another id with {Address.Name}"
            ),
            3 when SelfOf(values, port: 0)!.IsLoopback && !nodes.Any(node => node.IsLoopback) => (
                Address,
                "the voters cannot reach this node there; accepted: an address that is not on loopback"
            ),
            1 when nodes.All(node => node.Id != id) => (
                NodeKeys.Id,
                $"is not in {Nodes.Name}; accepted: {string.Join(", ", nodes.Select(node => node.Id))}"
            ),
            3 when !isSecretGiven && !hasFile => (
                Nodes,
                $"a cluster needs a secret, the same on all nodes; accepted: with {Secret.Name}, {SecretFile.Name} or "
                    + $"{Secret.EnvironmentName} ({HowToMakeSecret})"
            ),
            3 when isSecretGiven && hasFile => (SecretFile, $"{Secret.Name} is set too; accepted: one of the two"),
            _ => null,
        };
    }

    /// <param name="port">Holds where neither the node's address nor its entry has one.</param>
    private static ClusterNode? SelfOf(OptionValues values, int port)
    {
        var id = values.Get(NodeKeys.Id);
        var entry = values.Get(Nodes).FirstOrDefault(node => node.Id == id);
        return values.Get(Address) is { } text && AdvertisedAddress.TryParse(text, out var address)
            ? new ClusterNode(id, address.Host, address.Port ?? entry?.Port ?? port)
            : entry;
    }

    private static string? HostTowards(IReadOnlyList<ClusterNode> voters, Surroundings surroundings) =>
        voters[0].IsLoopback
            ? voters[0].Host
            : voters
                .SelectMany(voter => voter.Address is IPEndPoint ip ? [ip.Address] : surroundings.Resolve(voter.Host))
                .Select(surroundings.SourceTowards)
                .FirstOrDefault(source => source is not null && !IPAddress.IsLoopback(source))
                ?.ToString();

    private sealed class NodesType : OptionType<IReadOnlyList<ClusterNode>>
    {
        public override OptionForm Form => OptionForm.Map;

        public override string Accepted => "three node ids, each with host:port; as text 1=a:9093,2=b:9093,3=c:9093";

        public override bool TryRead(string text, out IReadOnlyList<ClusterNode> value)
        {
            List<ClusterNode> nodes = [];
            value = nodes;
            foreach (
                var item in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            )
            {
                if (
                    item.Split('=', 2) is not [var idText, var addressText]
                    || !int.TryParse(idText, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                    || !AdvertisedAddress.TryParse(addressText, out var address)
                    || address.Port is not { } port
                )
                {
                    return false;
                }

                nodes.Add(new ClusterNode(id, address.Host, port));
            }

            return true;
        }

        public override string Write(IReadOnlyList<ClusterNode> value) => string.Join(',', value);
    }
}
