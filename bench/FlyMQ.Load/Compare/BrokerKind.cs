using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>A broker that can be compared: its name in the table, and the command that starts it on a port (and the four after it) over a folder.</summary>
internal sealed record BrokerKind(string Name, Func<string, int, IReadOnlyList<string>> Command, bool IsFlyMQ = false)
{
    /// <summary>The number of consecutive ports that a broker takes.</summary>
    public const int Ports = 5;

    /// <summary>FlyMQ's metrics listen this far after its first port.</summary>
    public const int MetricsPortOffset = 3;

    /// <summary>The script that runs a class of Apache Kafka, from the root of the checkout.</summary>
    public const string RunClass = "eng/kafka/run-class.sh";

    /// <summary>In a cluster, its topics get <c>flush.messages=1</c>. So both kinds of Kafka can share three warm nodes.</summary>
    public bool FlushesTopics { get; init; }

    public static BrokerKind FlyMQ(string name, string binary, params string[] options) => new(name, (folder, port) =>
    [
        binary, "--data_dir", folder, "--listeners", Address("clients=", port), "--metadata.listen", Address("", port + 1), "--health.listen", Address("", port + 2),
        "--observability.metrics.listen", Address("", port + MetricsPortOffset), "--admin.listen", Address("", 0), .. options,
    ], IsFlyMQ: true);

    /// <summary>Apache Kafka at its defaults, except for what <paramref name="configuration"/> changes and for one thing: it deletes the files of a deleted topic at once,
    /// not a minute later in the middle of another measurement.</summary>
    public static BrokerKind Apache(string name, params string[] configuration) => new(name, (folder, port) =>
        ["eng/kafka/broker.sh", folder, port.ToString(CultureInfo.InvariantCulture), "log.segment.delete.delay.ms=500", "log.initial.task.delay.ms=1000", .. configuration]);

    private static string Address(string name, int port) => string.Create(CultureInfo.InvariantCulture, $"{name}127.0.0.1:{port}");
}
