using FlyMQ.Observability.Process;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Running;

public sealed partial class ServerEvents(ILogger logger)
{
    public ILogger Logger => logger;

    [LoggerMessage(7000, LogLevel.Information, "FlyMQ {Version} starts: node {Node}, process {Process}, data in {DataDir}, sync {Sync}")]
    private static partial void Starting(ILogger logger, string version, int node, int process, string dataDir, string sync);

    [LoggerMessage(7001, LogLevel.Information, "Ready after {ElapsedMs} ms: {Addresses}")]
    private static partial void Ready(ILogger logger, long elapsedMs, string addresses);

    [LoggerMessage(7002, LogLevel.Information, "{Signal}: answering the requests in flight and closing, within {TimeoutMs} ms; a second signal ends at once")]
    private static partial void Stopping(ILogger logger, string signal, int timeoutMs);

    [LoggerMessage(7003, LogLevel.Information, "Stopped after {ElapsedMs} ms")]
    private static partial void Stopped(ILogger logger, long elapsedMs);

    [LoggerMessage(7004, LogLevel.Error, "Not closed within {TimeoutMs} ms: ending as it is; the next start recovers")]
    private static partial void StoppedLate(ILogger logger, int timeoutMs);

    [LoggerMessage(7005, LogLevel.Critical, "The broker cannot go on and ends: {Reason}")]
    private static partial void Failed(ILogger logger, string reason);

    [LoggerMessage(7006, LogLevel.Critical, "The broker cannot start: {Reason}")]
    private static partial void CannotStart(ILogger logger, string reason, Exception? error);

    [LoggerMessage(7007, LogLevel.Information, "Up to {Limit} open files (were {Before})")]
    private static partial void FileHandles(ILogger logger, ulong limit, ulong before);

    [LoggerMessage(7008, LogLevel.Warning, "Only {Limit} open files are allowed (were {Before}); raise the hard limit (LimitNOFILE of systemd, ulimit -Hn) for more partitions and connections")]
    private static partial void FewFileHandles(ILogger logger, ulong limit, ulong before);

    [LoggerMessage(7009, LogLevel.Warning, "{Warning}")]
    private static partial void Configuration(ILogger logger, string warning);

    [LoggerMessage(7010, LogLevel.Warning, "The service manager was not told {State}: {Reason}")]
    private static partial void NotNotified(ILogger logger, string state, string reason);

    [LoggerMessage(7012, LogLevel.Warning, "The keys that check OAuth tokens could not be read from {Location}. The old ones stay in use. {Reason}")]
    private static partial void IssuerKeysNotRead(ILogger logger, string location, string reason);

    [LoggerMessage(7011, LogLevel.Warning, "The banner could not be written to standard output: {Reason}")]
    private static partial void NoBanner(ILogger logger, string reason);

    [LoggerMessage(7013, LogLevel.Warning, "There are {Partitions} partitions, but the memory of {MemoryMiB} MiB is meant for {MaxPartitions}. The broker may run out of memory. Give it more.")]
    private static partial void TooManyPartitions(ILogger logger, long partitions, long memoryMiB, int maxPartitions);

    [LoggerMessage(7014, LogLevel.Error, "The broker could not stop cleanly, and the next start recovers: {Reason}")]
    private static partial void StopFailed(ILogger logger, string reason, Exception error);

    public void Starting(string version, int node, string dataDir, string sync) => Starting(logger, version, node, Environment.ProcessId, dataDir, sync);

    public void Ready(long elapsedMs, string addresses) => Ready(logger, elapsedMs, addresses);

    public void Stopping(string signal, int timeoutMs) => Stopping(logger, signal, timeoutMs);

    public void Stopped(long elapsedMs) => Stopped(logger, elapsedMs);

    public void StoppedLate(int timeoutMs) => StoppedLate(logger, timeoutMs);

    public void StopFailed(Exception error) => StopFailed(logger, error.Message, error);

    public void Failed(string reason) => Failed(logger, reason);

    /// <param name="error">Only what a person cannot mend is shown with its stack.</param>
    public void CannotStart(string reason, Exception? error) => CannotStart(logger, reason, error);

    public void FileHandles(ulong limit, ulong before) => FileHandles(logger, limit, before);

    public void FewFileHandles(ulong limit, ulong before) => FewFileHandles(logger, limit, before);

    public void Configuration(string warning) => Configuration(logger, warning);

    public void TooManyPartitions(long partitions, long memoryBytes, int maxPartitions) => TooManyPartitions(logger, partitions, memoryBytes >> 20, maxPartitions);

    public void NotNotified(string state, string reason) => NotNotified(logger, state, reason);

    public void NoBanner(string reason) => NoBanner(logger, reason);

    public void IssuerKeysNotRead(string location, string reason) => IssuerKeysNotRead(logger, location, reason);

    [LoggerMessage(7040, LogLevel.Information, "Node {Founder} founds the cluster. The first password of the user admin is that node's, and it shows it")]
    public partial void WaitsForFounder(int founder);

    [LoggerMessage(7041, LogLevel.Error, "The job \"{Job}\" has failed. The broker goes on without it; a restart brings it back")]
    public partial void JobFailed(string job, Exception error);
}
