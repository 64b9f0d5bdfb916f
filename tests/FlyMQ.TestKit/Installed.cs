using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.TestKit;

/// <summary>Clients and tools that <c>./test.sh</c> or a test installs, and Apache Kafka, which neither can.</summary>
internal static class Installed
{
    /// <summary>The folder with Apache Kafka's <c>libs/</c>, or null where this machine has none.</summary>
    public static string? Kafka { get; } = FindKafka();

    /// <summary>Skips a test that lacks one. With <c>CI=true</c> it fails instead, because nobody reads the skips there.</summary>
    public static void Require([DoesNotReturnIf(false)] bool isThere, string reason)
    {
        Assert.True(isThere || Environment.GetEnvironmentVariable("CI") != "true", reason);
        Assert.SkipUnless(isThere, reason);
    }

    /// <summary>Returns <see cref="Kafka"/>, or skips the test.</summary>
    public static string RequireKafka()
    {
        Assert.SkipWhen(Kafka is null, "Apache Kafka is not there: set KAFKA_PEER to the folder with its libs/");
        return Kafka;
    }

    /// <summary>The path of a file in <c>eng/kafka</c>. Skips the test without Apache Kafka.</summary>
    public static string KafkaScript(string name)
    {
        RequireKafka();
        return Path.Combine(Repository.Root, "eng/kafka", name);
    }

    /// <summary>The rows of a table that <c>eng/kafka/Tables.java</c> prints from Kafka's libraries.</summary>
    public static List<string[]> KafkaTable(string name)
    {
        var start = new ProcessStartInfo(KafkaScript("run-class.sh"), [KafkaScript("Tables.java"), name])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" },
        };
        var run = Process.RunAndCaptureText(start, TimeSpan.FromMinutes(2));
        const int CommandNotFound = 127;
        Require(run.ExitStatus.ExitCode != CommandNotFound, "java is not installed (Debian: default-jdk-headless)");
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
        return
        [
            .. run.StandardOutput.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(row => row.Split('\t')),
        ];
    }

    // The default is that of eng/kafka/run-class.sh.
    private static string? FindKafka()
    {
        var folder = Environment.GetEnvironmentVariable("KAFKA_PEER") is { Length: > 0 } named
            ? named
            : Path.Combine(Repository.Root, "../shared/peers/kafka");
        return Directory.Exists(Path.Combine(folder, "libs")) ? Path.GetFullPath(folder) : null;
    }
}
