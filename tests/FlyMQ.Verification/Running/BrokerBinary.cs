namespace FlyMQ.Verification.Running;

/// <summary>The broker that is under test: <c>FLYMQ_BINARY</c>, or the one that this repository has built.</summary>
internal static class BrokerBinary
{
    public static string Path { get; } = Environment.GetEnvironmentVariable("FLYMQ_BINARY") is { Length: > 0 } path ? path : InRepository("src/FlyMQ.Server/bin/Release/net11.0/flymq");

    public static string InRepository(string path) => System.IO.Path.Combine(Repository.Root, path);
}
