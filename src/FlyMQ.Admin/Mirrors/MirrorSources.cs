using FlyMQ.Broker;
using FlyMQ.Client.Admin;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Opens the stored settings of a mirror's source.</summary>
internal static class MirrorSources
{
    /// <exception cref="RefusedException">They cannot be decrypted.</exception>
    public static MirrorSource SettingsOf(MirrorImage mirror, BrokerParts parts) =>
        parts.SourceSeal.Open(mirror.Settings.SealedConnection, parts.Metadata.Image.Secret);

    /// <inheritdoc cref="SettingsOf"/>
    public static SourceCluster Open(MirrorImage mirror, BrokerParts parts) =>
        new(SettingsOf(mirror, parts), mirror.Name, mirror.SourceClusterId, parts);
}
