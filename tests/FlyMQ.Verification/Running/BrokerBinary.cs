namespace FlyMQ.Verification.Running;

/// <summary>The broker that is under test: <c>FLYMQ_BINARY</c>, or the one that this repository has built.</summary>
internal static class BrokerBinary
{
    public static string Path { get; } = Environment.GetEnvironmentVariable("FLYMQ_BINARY") is { Length: > 0 } path ? path : InRepository("src/FlyMQ.Server/bin/Release/net11.0/flymq");

    public static string InRepository(string path)
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(System.IO.Path.Combine(folder.FullName, "FlyMQ.slnx")))
            {
                return System.IO.Path.Combine(folder.FullName, path);
            }
        }

        throw new InvalidOperationException("FlyMQ.slnx is in no folder above the test binary");
    }
}
