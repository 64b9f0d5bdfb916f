using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Processes;

/// <summary>Apache Kafka's Java client and tools in one JVM of ours; compiled once a run against the peer's libraries.</summary>
internal static class JavaHelper
{
    private static readonly Lazy<(string? Classes, string? Problem)> Compiled = new(Compile);

    public static void Require()
    {
        Installed.RequireKafka();
        Programs.Require("java");
        Programs.Require("javac");
        Assert.SkipWhen(Compiled.Value.Problem is not null, Compiled.Value.Problem ?? "");
    }

    public static HelperProcess Start() => Start("flymq.compat.Helper");

    /// <summary>Starts a program of ours that runs until it is killed.</summary>
    public static HelperProcess Start(string type, params string[] arguments)
    {
        var scratch = NewScratch();
        return new HelperProcess("java", [.. Arguments(type, scratch), .. arguments], scratch: scratch);
    }

    /// <summary>Runs a program of ours to its end.</summary>
    public static async Task<ProgramRun> RunAsync(string type, TimeSpan limit, params string[] arguments)
    {
        var scratch = NewScratch();
        try
        {
            return await ProgramRun.OfAsync("java", [.. Arguments(type, scratch), .. arguments], limit: limit);
        }
        finally
        {
            Directory.Delete(scratch, recursive: true);
        }
    }

    // Kafka's libraries unpack native code into the JVM's temporary folder. A JVM that is killed or halted leaves it there.
    private static string NewScratch() => Directory.CreateTempSubdirectory("flymq-java-").FullName;

    private static IEnumerable<string> Arguments(string type, string scratch) =>
    [
        // Whatever the machine's locale is.
        "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-Dstderr.encoding=UTF-8",
        $"-Djava.io.tmpdir={scratch}",
        "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
        $"-Dlog4j2.configurationFile={SuiteEnvironment.HelperPath("java/log4j2.properties")}",
        "-cp", $"{Compiled.Value.Classes}:{Installed.Kafka}/libs/*", type,
    ];

    private static (string? Classes, string? Problem) Compile()
    {
        var classes = SuiteEnvironment.HelperPath("java/classes");
        Directory.CreateDirectory(classes);
        string[] arguments =
        [
            "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-encoding", "UTF-8", "-nowarn", "-d", classes, "-cp", $"{Installed.Kafka}/libs/*",
            .. Directory.GetFiles(SuiteEnvironment.HelperPath("java"), "*.java", SearchOption.AllDirectories),
        ];
        var run = ProgramRun.OfAsync("javac", arguments, limit: TimeSpan.FromMinutes(2)).GetAwaiter().GetResult();
        return run.ExitCode == 0 ? (classes, null) : throw new InvalidOperationException($"javac: {run.Error}\n{run.Output}");
    }
}
