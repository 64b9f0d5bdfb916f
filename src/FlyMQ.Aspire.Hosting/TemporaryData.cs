using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Aspire.Hosting;

/// <summary>
/// The brokers' folders in one run of an app host. The next run removes them, because a broker outlives its app host
/// for a moment, and a debugger ends an app host without notice. A locked file beside each run's folder protects it until then.
/// </summary>
internal sealed partial class TemporaryData : IDisposable
{
    private readonly string _run;
    private readonly FileStream _lock;

    public TemporaryData(IAspireStore store, ILogger<TemporaryData> logger)
    {
        var runs = Directory.CreateDirectory(Path.Combine(store.BasePath, "flymq")).FullName;
        foreach (var run in Directory.GetDirectories(runs))
        {
            try
            {
                using var held = Lock(run);
                Directory.Delete(run, recursive: true);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                LogKept(logger, run, e.Message);
            }
        }

        // The lock comes first, so that no other app host sees the folder without it.
        _run = Path.Combine(runs, Path.GetRandomFileName());
        _lock = Lock(_run);
        Directory.CreateDirectory(_run);
    }

    public string FolderOf(string resource) => Path.Combine(_run, resource);

    public void Dispose() => _lock.Dispose();

    private static FileStream Lock(string run) =>
        new(
            $"{run}.lock",
            FileMode.OpenOrCreate,
            FileAccess.Write,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose
        );

    [LoggerMessage(LogLevel.Debug, "The data in {Folder} stays for now: {Reason}")]
    private static partial void LogKept(ILogger logger, string folder, string reason);
}
