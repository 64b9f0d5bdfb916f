using System.IO.Compression;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>A temporary folder with a trail, on the real disk.</summary>
internal sealed class TrailFolder : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("flymq-audit-").FullName;

    public TrailFolder() => Options = new AuditOptions { Folder = Path.Combine(_root, "audit"), KeyFile = Path.Combine(_root, "keys", "audit.key") };

    public AuditOptions Options { get; set; }

    public string Current => Path.Combine(Options.Folder, "audit.log");

    public IReadOnlyList<string> Names => [.. Directory.GetFiles(Options.Folder).Select(f => Path.GetFileName(f)!).Order(StringComparer.Ordinal)];

    public static AuditEvent Event(string topic, AuditResult result = AuditResult.Success) =>
        new(AuditType.TopicCreate, new AuditOrigin("alice", "10.0.0.7", "admin-1", "clients") { Api = "CreateTopics" }, "Topic:" + topic, "Create", result);

    public TrailWriter Writer(TimeProvider time, ChainHead? known = null, IFiles? files = null) => new(files ?? OsFiles.Instance, Options, nodeId: 1, time, known ?? ChainHead.Start);

    public static IReadOnlyList<TrailEntry> Entries(TimeProvider time, params IEnumerable<string> topics) => [.. topics.Select(t => new TrailEntry(Event(t), time.GetUtcNow()))];

    /// <summary>All lines in the order of the chain.</summary>
    public IReadOnlyList<string> Lines() => [.. TrailFiles.InOrder(OsFiles.Instance, Options.Folder).SelectMany(LinesOf)];

    public static IReadOnlyList<string> LinesOf(string path)
    {
        using var file = File.OpenRead(path);
        using var text = new StreamReader(path.EndsWith(".gz", StringComparison.Ordinal) ? new GZipStream(file, CompressionMode.Decompress) : file);
        return text.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    public CheckpointKey Key => CheckpointKey.Read(OsFiles.Instance, Path.Combine(Options.Folder, "audit.pub"));

    public TrailVerification Verify(ChainHead? known = null) => TrailVerifier.Verify(OsFiles.Instance, Options.Folder, Key, known);

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
