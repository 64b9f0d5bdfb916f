using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Source;

/// <summary>Opens the stored settings of a mirror's source.</summary>
public static class MirrorSources
{
    /// <exception cref="RefusedException">They cannot be decrypted.</exception>
    public static MirrorSource SettingsOf(MirrorImage mirror, MirrorCluster cluster) =>
        cluster.Mirrors.Seal.Open(mirror.Settings.SealedConnection, cluster.Node.Metadata.Image.Secret);

    /// <inheritdoc cref="SettingsOf"/>
    public static SourceCluster Open(MirrorImage mirror, MirrorCluster cluster) =>
        new(SettingsOf(mirror, cluster), mirror.Name, mirror.SourceClusterId, cluster);
}
