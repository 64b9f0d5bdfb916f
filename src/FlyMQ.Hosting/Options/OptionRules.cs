using System.Globalization;
using FlyMQ.Broker.Network;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Hosting.Options;

/// <summary>Rules between keys, such as a minimum that must not exceed its maximum. Pure.</summary>
internal static class OptionRules
{
    public static void Check(OptionValues values, Func<OptionKey, string> sourceOf, List<ConfigProblem> problems)
    {
        void Refuse(OptionKey key, string value, string what) => problems.Add(new ConfigProblem(key.Name, value, sourceOf(key), what));

        CheckListeners(values, Refuse);
        CheckPorts(values, Refuse);
        CheckReach(values, Refuse);
        CheckNumbers(values, Refuse);
        CheckClientCertificate(values.Get(TracingKeys.Enabled), TracingKeys.Connection, values, Refuse);
        CheckClientCertificate(values.Get(OtlpMetricsKeys.Enabled), OtlpMetricsKeys.Connection, values, Refuse);
        CheckClientCertificate(values.Get(ClientMetricsKeys.Forward.Endpoint) is not null, ClientMetricsKeys.Forward, values, Refuse);
        if (BucketKeys.ProblemOf(values) is { } problem)
        {
            var key = values.Get(TieringKeys.Url) is null ? (OptionKey)BucketKeys.Bucket : TieringKeys.Url;
            Refuse(key, values.Text(key), problem);
        }
    }

    private delegate void Refusal(OptionKey key, string value, string what);

    private static void CheckListeners(OptionValues values, Refusal refuse)
    {
        var listeners = values.Get(BrokerKeys.Listeners);
        var advertised = values.Get(BrokerKeys.Advertised);
        var names = string.Join(", ", listeners.Keys);
        if (listeners.Count == 0)
        {
            refuse(BrokerKeys.Listeners, "", $"at least one listener; accepted: {BrokerKeys.Listeners.Accepted}");
            return;
        }

        foreach (var (name, address) in advertised)
        {
            if (!listeners.ContainsKey(name))
            {
                refuse(BrokerKeys.Advertised, $"{name}={address}", $"there is no such listener; accepted: {names}");
            }
        }

        foreach (var (name, protocol) in values.Get(SecurityKeys.Protocols))
        {
            if (!listeners.ContainsKey(name))
            {
                refuse(SecurityKeys.Protocols, $"{name}={protocol.Text}", $"there is no such listener; accepted: {names}");
            }
        }

        if (values.Get(SecurityKeys.Protocols).FirstOrDefault(p => p.Value.IsEncrypted) is { Key: { } encrypted } && (values.Get(TlsKeys.CertificateFile) is null || values.Get(TlsKeys.KeyFile) is null))
        {
            refuse(SecurityKeys.Protocols, $"{encrypted}={values.Get(SecurityKeys.Protocols)[encrypted].Text}", $"needs a certificate; accepted: with {TlsKeys.CertificateFile.Name} and {TlsKeys.KeyFile.Name}");
        }

        foreach (var tls in new[] { AdminKeys.Tls, SchemaKeys.Tls }.Where(key => values.Get(key) && (values.Get(TlsKeys.CertificateFile) is null || values.Get(TlsKeys.KeyFile) is null)))
        {
            refuse(tls, "true", $"needs a certificate; accepted: with {TlsKeys.CertificateFile.Name} and {TlsKeys.KeyFile.Name}");
        }

        if (values.Get(SecurityKeys.SaslMechanisms).Contains(SaslOptions.Bearer, StringComparer.Ordinal) && OAuthKeys.Read(values) is not { Keys: not null, Issuer: not null, Audience: not null })
        {
            refuse(
                SecurityKeys.SaslMechanisms, values.Text(SecurityKeys.SaslMechanisms),
                $"{SaslOptions.Bearer} needs to know whose tokens are good; accepted: with {OAuthKeys.Keys.Name}, {OAuthKeys.Issuer.Name} and {OAuthKeys.Audience.Name}");
        }

        foreach (var (name, address) in listeners)
        {
            if (address.IsEveryAddress && !advertised.ContainsKey(name))
            {
                refuse(
                    BrokerKeys.Listeners, $"{name}={address}",
                    $"binds every address, which clients cannot be told to connect to; accepted with an address for it in {BrokerKeys.Advertised.Name}");
            }
        }

        if (values.Get(BrokerKeys.InterBroker) is { } own && !listeners.ContainsKey(own))
        {
            refuse(BrokerKeys.InterBroker, own, $"there is no such listener; accepted: {names}");
        }
    }

    /// <summary>The listener or key that has a key's port as well; null if there is none.</summary>
    public static string? OtherUserOfPort(OptionValues values, OptionKey<ListenAddress> listen) =>
        CheckPorts(values, (_, _, _) => { }).GetValueOrDefault(values.Get(listen).Port) is { } user && user != listen.Name ? user : null;

    /// <returns>The first user of each port.</returns>
    private static Dictionary<int, string> CheckPorts(OptionValues values, Refusal refuse)
    {
        var taken = new Dictionary<int, string>();
        void Take(OptionKey key, string what, ListenAddress address, bool mayShare = false)
        {
            if (address.Port != 0 && !taken.TryAdd(address.Port, what) && !mayShare)
            {
                refuse(
                    key, address.ToString(),
                    string.Create(CultureInfo.InvariantCulture, $"{what} and {taken[address.Port]} are both on port {address.Port}; accepted: a port for each"));
            }
        }

        var listeners = values.Get(BrokerKeys.Listeners);
        foreach (var (name, address) in listeners)
        {
            // As in Kafka, a listener of IPv4 and one of IPv6 may have the same port (KIP-797).
            var mayShare = listeners.All(other => other.Key == name || other.Value.Port != address.Port || !other.Value.SharesFamilyWith(address));
            Take(BrokerKeys.Listeners, $"the listener {name}", address, mayShare);
        }

        // A single node does not open it.
        if (ClusterKeys.IsCluster(values))
        {
            Take(MetadataKeys.Listen, MetadataKeys.Listen.Name, values.Get(MetadataKeys.Listen));
        }

        if (values.Get(MetricsKeys.Enabled))
        {
            Take(MetricsKeys.Listen, MetricsKeys.Listen.Name, values.Get(MetricsKeys.Listen));
        }

        if (values.Get(HealthKeys.Enabled))
        {
            Take(HealthKeys.Listen, HealthKeys.Listen.Name, values.Get(HealthKeys.Listen));
        }

        if (values.Get(AdminKeys.Enabled))
        {
            Take(AdminKeys.Listen, AdminKeys.Listen.Name, values.Get(AdminKeys.Listen));
        }

        if (values.Get(SchemaKeys.Enabled))
        {
            Take(SchemaKeys.Listen, SchemaKeys.Listen.Name, values.Get(SchemaKeys.Listen));
        }

        return taken;
    }

    private static void CheckReach(OptionValues values, Refusal refuse)
    {
        if (values.Get(SecurityKeys.AllowAnonymous))
        {
            return;
        }

        var how = $"other machines would reach it without authentication; accepted: a loopback address, or {SecurityKeys.AllowAnonymous.Name}=true";
        foreach (var listener in ListenerOptions.Of(values).Where(l => l.IsAnonymous))
        {
            var add = ClusterKeys.IsCluster(values)
                ? $". Add {SecurityKeys.Protocols.Flag} {listener.Name}=SASL_PLAINTEXT to ask clients for a password, or {SecurityKeys.AllowAnonymous.Flag} to let everybody in"
                : "";
            refuse(BrokerKeys.Listeners, $"{listener.Name}={listener.Address}", $"{how}, or SASL for it in {SecurityKeys.Protocols.Name}, or SSL and {TlsKeys.ClientAuth.Name}=required{add}");
        }

        // The nodes of a cluster prove to each other that they know its secret.
        if (!values.Get(MetadataKeys.Listen).IsLoopback && !ClusterKeys.IsCluster(values))
        {
            refuse(MetadataKeys.Listen, values.Get(MetadataKeys.Listen).ToString(), how);
        }

        if (values.Get(MetricsKeys.Enabled) && !values.Get(MetricsKeys.Listen).IsLoopback && !values.Get(SecurityKeys.AllowAnonymousMonitoring))
        {
            refuse(
                MetricsKeys.Listen, values.Get(MetricsKeys.Listen).ToString(),
                $"other machines would reach it without authentication; accepted: a loopback address, or {SecurityKeys.AllowAnonymousMonitoring.Name}=true");
        }
    }

    private static void CheckClientCertificate(bool isUsed, OtlpKeys keys, OptionValues values, Refusal refuse)
    {
        var (certificate, key) = (values.Get(keys.ClientCertificate), values.Get(keys.ClientKey));
        if (isUsed && (certificate is null) != (key is null))
        {
            var (given, missing) = certificate is null ? (keys.ClientKey, keys.ClientCertificate) : (keys.ClientCertificate, keys.ClientKey);
            refuse(given, values.Text(given), $"is of no use alone; accepted: with {missing.Name}");
        }
    }

    private static void CheckNumbers(OptionValues values, Refusal refuse)
    {
        void Min<T>(OptionKey<T> key, T min, string because)
            where T : IComparable<T>
        {
            if (values.Get(key).CompareTo(min) < 0)
            {
                refuse(key, values.Text(key), $"accepted: {min} or more ({because})");
            }
        }

        Min(MetadataKeys.ElectionTimeoutMaxMs, values.Get(MetadataKeys.ElectionTimeoutMinMs) + 1, $"more than {MetadataKeys.ElectionTimeoutMinMs.Name}");
        Min(MetadataKeys.ElectionTimeoutMinMs, values.Get(MetadataKeys.RequestTimeoutMs), MetadataKeys.RequestTimeoutMs.Name);
        Min(ReplicationKeys.SessionTimeoutMs, 2 * values.Get(ReplicationKeys.HeartbeatIntervalMs), $"two of {ReplicationKeys.HeartbeatIntervalMs.Name}");
        Min(NetworkKeys.RequestMemoryBytes, values.Get(NetworkKeys.SocketRequestMaxBytes), NetworkKeys.SocketRequestMaxBytes.Name);
        Min(StorageKeys.JournalBytes, 2L * values.Get(StorageKeys.JournalFileBytes), $"two files of {StorageKeys.JournalFileBytes.Name}");
        Min(GroupKeys.MaxSessionTimeoutMs, values.Get(GroupKeys.MinSessionTimeoutMs), GroupKeys.MinSessionTimeoutMs.Name);
        foreach (var (min, key, max) in ConsumerGroupKeys.Limited.Concat(ShareGroupKeys.Limited))
        {
            Min(key, values.Get(min), min.Name);
            Min(max, values.Get(key), key.Name);
        }

        Min(ConsumerGroupKeys.SessionTimeoutMs, int.CreateSaturating(values.Get(ConsumerGroupKeys.HeartbeatIntervalMs) + 1L), $"more than {ConsumerGroupKeys.HeartbeatIntervalMs.Name}");
        Min(ShareGroupKeys.SessionTimeoutMs.Key, int.CreateSaturating(values.Get(ShareGroupKeys.HeartbeatIntervalMs.Key) + 1L), $"more than {ShareGroupKeys.HeartbeatIntervalMs.Key.Name}");
    }
}
