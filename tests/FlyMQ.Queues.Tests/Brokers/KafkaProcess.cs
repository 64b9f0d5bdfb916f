using System.Diagnostics;

namespace FlyMQ.Queues.Tests.Brokers;

/// <summary>A node of Apache Kafka with a temporary folder.</summary>
internal sealed class KafkaProcess(int port, params string[] settings) : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-kafka-");
    private Process? _process;

    public void Start()
    {
        var start = new ProcessStartInfo(Installed.KafkaScript("broker.sh"), [_folder.FullName, $"{port}", .. settings])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["KAFKA_HEAP"] = "-Xmx512m -XX:TieredStopAtLevel=1";
        start.Environment["KAFKA_CLUSTER_ID"] = "Zmx5bXEtcXVldWVzLXRlcw";
        _process = Process.Start(start)!;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public async Task KillAsync()
    {
        using var process = _process;
        _process = null;
        process?.Kill(entireProcessTree: true);
        await (process?.WaitForExitAsync() ?? Task.CompletedTask);
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _folder.Delete(recursive: true);
    }
}
