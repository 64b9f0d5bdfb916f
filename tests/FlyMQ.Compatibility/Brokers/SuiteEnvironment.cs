namespace FlyMQ.Compatibility.Brokers;

/// <summary>
/// The paths of the programs that the suite runs: <c>FLYMQ_COMPAT_TARGET</c> (<c>flymq</c>, <c>kafka</c>), <c>FLYMQ_BINARY</c>.
/// </summary>
internal static class SuiteEnvironment
{
    public static BrokerTarget Target { get; } = Environment.GetEnvironmentVariable("FLYMQ_COMPAT_TARGET") switch
    {
        null or "" or "flymq" => BrokerTarget.FlyMQ,
        "kafka" => BrokerTarget.ApacheKafka,
        var other => throw new InvalidOperationException($"FLYMQ_COMPAT_TARGET is '{other}': it may be flymq or kafka"),
    };

    public static string FlyMQBinary { get; } = Environment.GetEnvironmentVariable("FLYMQ_BINARY") is { Length: > 0 } path
        ? path
        : Path.Combine(Repository.Root, "src/FlyMQ.Server/bin/Release/net11.0/flymq");

    public static bool IsKafka => Target == BrokerTarget.ApacheKafka;

    /// <summary>Tests of what FlyMQ promises and Apache Kafka does not.</summary>
    public static void OnlyFlyMQ() => Assert.SkipWhen(IsKafka, "FlyMQ's own promise; not checked against Apache Kafka");

    public static string HelperPath(string relative) => Path.Combine(AppContext.BaseDirectory, "Helpers", relative);
}
