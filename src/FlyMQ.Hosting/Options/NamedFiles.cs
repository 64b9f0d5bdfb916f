using FlyMQ.Broker.Network.Tls;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Hosting.Options;

/// <summary>Opens the files that keys name, for <c>flymq config check</c>.</summary>
public static class NamedFiles
{
    /// <summary>The files that a start would need and cannot use.</summary>
    /// <param name="config">A configuration without problems.</param>
    public static List<ConfigProblem> ProblemsOf(EffectiveConfig config) =>
        Unreadable(config) is [_, ..] problems ? problems : ProblemsOfCertificate(config);

    private static List<ConfigProblem> ProblemsOfCertificate(EffectiveConfig config)
    {
        var (tls, entry) = (config.Options!.Tls, config.Entries.First(entry => entry.Key == TlsKeys.CertificateFile));
        try
        {
            if (tls is { CertificateFile: { } certificate, KeyFile: { } key } && IsRead(entry, config.Options))
            {
                CertificateFiles.Load(certificate, key, tls.KeyPassword);
            }

            return [];
        }
        catch (InvalidDataException error)
        {
            return [new ConfigProblem(entry.Key.Name, entry.Text, entry.Source, error.Message)];
        }
    }

    private static List<ConfigProblem> Unreadable(EffectiveConfig config) =>
        [
            .. from entry in config.Entries
            where entry.Text.Length > 0 && IsRead(entry, config.Options!)
            let problem = ProblemOf(entry.Text)
            where problem is not null
            select new ConfigProblem(entry.Key.Name, entry.Text, entry.Source, problem),
        ];

    private static bool IsRead(OptionEntry entry, BrokerOptions options)
    {
        var key = entry.Key;
        var isFile = key.IsPath || (key == OAuthKeys.Keys && !entry.Text.Contains("://", StringComparison.Ordinal));
        (OptionSection Section, bool IsUsed)[] sections =
        [
            (TlsKeys.Section, options.Tls.ForAdmin || options.Listeners.Any(l => l.Protocol.IsEncrypted)),
            (OAuthKeys.Section, options.Sasl.Mechanisms.Contains(SaslOptions.Bearer)),
            (BucketKeys.Section, options.Bucket is { Name: not null, Kind: Tiering.StoreKind.S3 }),
            (AzureKeys.Section, options.Bucket.Kind == Tiering.StoreKind.Azure),
            (ClusterKeys.Section, options.Cluster.IsCluster),
            (TracingKeys.Section, options.Tracing.Enabled),
            (OtlpMetricsKeys.Section, options.OtlpMetrics.Enabled),
            (ClientMetricsKeys.Section, options.ClientMetrics.Forward is not null),
        ];
        // The broker creates these two.
        return isFile
            && key != BrokerKeys.DataDir
            && key != AuditKeys.KeyFile
            && !sections.Any(s => s.Section.Name == key.Section && !s.IsUsed);
    }

    private static string? ProblemOf(string path)
    {
        try
        {
            if (Directory.Exists(path))
            {
                return "is a folder; accepted: a file";
            }

            using var file = File.OpenRead(path);
            return file is { CanSeek: true, Length: 0 } ? "the file is empty" : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return $"cannot be read: {error.Message}";
        }
    }
}
