using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>Kafka's own load tool. The first two thirds of its records warm up the client and the brokers' TLS.</summary>
internal sealed partial class ProducerPerformanceCell(string name, string title, Settings load)
    : ClusterCell(name, title, load)
{
    private const int RecordsForEachSecond = 250_000;

    public override int StageOf(int round) => 2;

    protected override Figures Measure(Contestant contestant, LocalCluster cluster, ReplicatedTopic topic)
    {
        var settings = topic.Settings;
        var records = (long)(settings.Seconds * RecordsForEachSecond);
        var warmUp = records * 2 / 3;
        WarmMemory.Prepare(contestant);
        contestant.Clusters.AwaitIdle();
        string[] arguments =
        [
            "org.apache.kafka.tools.ProducerPerformance",
            $"--topic={settings.Topic}",
            $"--num-records={records}",
            $"--warmup-records={warmUp}",
            "--throughput=-1",
            $"--payload-file={WritePayloads(contestant.Work, settings.RecordBytes)}",
            "--command-property",
            $"bootstrap.servers={cluster.TlsBootstrap}",
            "acks=all",
            "enable.idempotence=true",
            "compression.type=lz4",
            "batch.size=65536",
            "security.protocol=SSL",
            "ssl.truststore.type=PEM",
            $"ssl.truststore.location={cluster.CertificateFile}",
        ];
        using var java = Process.Start(
            new ProcessStartInfo(BrokerKind.RunClass, arguments) { RedirectStandardOutput = true }
        )!;
        try
        {
            var output = java.StandardOutput.ReadToEndAsync(contestant.Interrupted);
            var written = 0L;
            cluster.Await(
                "the producer's warm-up",
                () => java.HasExited || (written = topic.Records() ?? 0) >= warmUp,
                pauseSeconds: 0.2
            );
            var cpuBefore = cluster.CpuSeconds;
            cluster.Await("the producer's end", () => java.HasExited);
            var cpuSeconds = CpuSecondsAtEnd(contestant, cluster) - cpuBefore;
            var text = output.GetAwaiter().GetResult();
            var summary = Summary().Match(text) is { Success: true } found
                ? found
                : throw new IOException($"ProducerPerformance printed no summary: {text}");
            topic.Verify(records);
            return new Figures
            {
                MegabytesPerSecond = Number(summary, "rate") * settings.RecordBytes / 1e6,
                P50Ms = Number(summary, "p50"),
                P99Ms = Number(summary, "p99"),
                CpuSecondsPerGigabyte = cpuSeconds / ((records - written) * settings.RecordBytes / 1e9),
            };
        }
        finally
        {
            java.Kill();
        }
    }

    // The tool's own values are random letters. They do not compress, and making them takes most of its time.
    private static string WritePayloads(string work, int bytes)
    {
        var (file, random) = (Path.Combine(work, "payloads"), new Random(1));
        File.WriteAllLines(
            file,
            Enumerable.Range(0, 2000).Select(_ => random.GetHexString(bytes / 4).PadRight(bytes, '0'))
        );
        return file;
    }

    private static double Number(Match summary, string group) =>
        double.Parse(summary.Groups[group].Value.Replace(',', '.'), CultureInfo.InvariantCulture);

    [GeneratedRegex(
        @"steady state records sent, (?<rate>[\d.,]+) records/sec.* (?<p50>\d+) ms 50th.* (?<p99>\d+) ms 99th"
    )]
    private static partial Regex Summary();
}
