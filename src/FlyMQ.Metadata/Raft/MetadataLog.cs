using System.Buffers;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using FlyMQ.Files;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using LogEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace FlyMQ.Metadata.Raft;

/// <summary>
/// Feeds the committed log to <see cref="MetadataStateMachine"/>. Called by the library's applier, one entry at a time and in order, which
/// makes it the only writer of the image. It must never throw: a fault is permanent, and the node would go on calling itself leader.
/// </summary>
internal sealed class MetadataLog : SimpleStateMachine
{
    /// <summary>Others write to the same disk while a snapshot is written.</summary>
    private const long SnapshotMargin = 16 * 1024 * 1024, SnapshotInodes = 100;

    private const string Unfinished = "*.tmp";

    /// <summary>A start applies all commands after the last snapshot again. Their number and size do not tell how long that takes: appending to a long list takes 50 bytes and milliseconds.</summary>
    private static readonly TimeSpan MaxReplay = TimeSpan.FromSeconds(2);

    // Unfinished snapshots of earlier processes that could not be removed.
    private readonly HashSet<string> _left = new(StringComparer.Ordinal);
    private readonly RaftOptions _options;
    private readonly string _folder;
    private readonly TimeProvider _time;
    private readonly MetadataEvents _events;
    private readonly Action<string, Exception> _fatal;
    private readonly ImageSubscribers _subscribers;
    private ClusterImage _image = ClusterImage.Empty;
    private long _commandsSinceSnapshot;
    private long _bytesSinceSnapshot;
    private TimeSpan _workSinceSnapshot;
    private long _snapshotBytes;
    private long _appliedIndex;
    private bool _failed;

    public MetadataLog(RaftOptions options, string folder, TimeProvider time, MetadataEvents events, Action<string, Exception> fatal)
        : base(new DirectoryInfo(folder))
    {
        _options = options;
        _folder = folder;
        _time = time;
        _events = events;
        _fatal = fatal;
        _subscribers = new ImageSubscribers(Fail);
    }

    public ClusterImage Image => Volatile.Read(ref _image);

    /// <summary>The last command that this process has applied. The library tells its own index only after a whole run of entries, which can take minutes.</summary>
    public long AppliedIndex => Volatile.Read(ref _appliedIndex);

    public IDisposable Subscribe(Action<ClusterChange> subscriber) => _subscribers.Add(subscriber);

    /// <summary>
    /// Before the log is opened. Removes snapshots that a killed process has not finished. The library writes each under a random name until it is whole, and never looks at that name again.
    /// </summary>
    public void RemoveUnfinishedSnapshots()
    {
#pragma warning disable RS0030 // The metadata folder is the library's own; nobody else removes these.
        foreach (var path in Directory.EnumerateFiles(_folder, Unfinished))
        {
            try
            {
                File.Delete(path);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                _left.Add(path);
                _events.SnapshotNotRemoved(path, error.Message);
            }
        }
#pragma warning restore RS0030
    }

    /// <summary>This node's image is no longer the cluster's: nothing more is applied, and the process is told to end, once.</summary>
    public void Fail(string reason, Exception error)
    {
        if (!Interlocked.Exchange(ref _failed, true))
        {
            _events.Failed(reason, error);
            _fatal(reason, error);
        }
    }

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        // Empty entries are the library's: a new leader commits one.
        if (Volatile.Read(ref _failed) || entry.IsConfiguration || !entry.TryGetPayload(out var payload) || payload.IsEmpty)
        {
            return ValueTask.FromResult(false);
        }

        var began = _time.GetTimestamp();
        try
        {
            Apply(payload, entry.Context as Proposal);
        }
        catch (Exception error)
        {
            Fail($"entry {entry.Index} cannot be applied", error);
            return ValueTask.FromResult(false);
        }

        Volatile.Write(ref _appliedIndex, entry.Index);
        _commandsSinceSnapshot++;
        _bytesSinceSnapshot += payload.Length;
        _workSinceSnapshot += _time.GetElapsedTime(began);
        var isDue = _commandsSinceSnapshot >= _options.SnapshotEveryCommands || _bytesSinceSnapshot >= _options.SnapshotEveryBytes || _workSinceSnapshot >= MaxReplay;
        if (!isDue || !HasRoomForSnapshot())
        {
            return ValueTask.FromResult(false);
        }

        (_commandsSinceSnapshot, _bytesSinceSnapshot, _workSinceSnapshot) = (0, 0, TimeSpan.Zero);
        return ValueTask.FromResult(true);
    }

    // The library ends for good when a snapshot meets a full disk. Without one the log stays as long as it is, and the next command asks again.
    private bool HasRoomForSnapshot()
    {
        try
        {
            return OsFiles.Instance.FreeBytes(_options.Folder) > SnapshotMargin + Volatile.Read(ref _snapshotBytes) + (2 * _bytesSinceSnapshot)
                && OsFiles.Instance.FreeInodes(_options.Folder) > SnapshotInodes;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A disk that cannot be asked is none to write a snapshot to.
            return false;
        }
    }

    private void Apply(in ReadOnlySequence<byte> payload, Proposal? proposal)
    {
        var command = CommandCodec.Decode(payload);
        var (change, result) = MetadataStateMachine.Step(_image, command);
        Publish(change);
        if (proposal?.CommandId == command.Id)
        {
            proposal.Complete(result);
        }
    }

    private void Publish(ClusterChange change)
    {
        Volatile.Write(ref _image, change.After);
        _subscribers.Publish(change);
    }

    protected override async ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
    {
        var image = _image;
        var bytes = ImageCodec.Encode(image);
        await writer.WriteAsync(bytes, lengthFormat: null, token).ConfigureAwait(false);
        await FlushAsync((FileWriter)writer, token).ConfigureAwait(false);
        Volatile.Write(ref _snapshotBytes, bytes.Length);
        _events.SnapshotWritten(bytes.Length, image);
    }

    // The library flushes through .NET, which ignores an error, and then deletes the older snapshot and the log. Linux reports an error once, so this flush has to be the first.
    private async ValueTask FlushAsync(FileWriter writer, CancellationToken token)
    {
        await writer.WriteAsync(token).ConfigureAwait(false);
#pragma warning disable RS0030 // The metadata folder is the library's own, and it does not tell the name of the file.
        // A snapshot that a leader has sent may get its name meanwhile.
        var failed = Directory.EnumerateFiles(_folder, Unfinished).FirstOrDefault(path => !_left.Contains(path) && !PageFiles.TrySync(path) && File.Exists(path));
#pragma warning restore RS0030
        if (failed is not null)
        {
            throw new IOException($"The disk could not flush the snapshot {failed}.");
        }
    }

    protected override ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
    {
#pragma warning disable RS0030 // The metadata folder is the library's own; its snapshots are read where it puts them.
        var bytes = File.ReadAllBytes(snapshotFile.FullName);
#pragma warning restore RS0030
        var image = ImageCodec.Decode(bytes);
        Publish(ClusterChange.Between(_image, image));
        _snapshotBytes = bytes.Length;
        _events.SnapshotLoaded(snapshotFile.Name, bytes.Length, image);
        return ValueTask.CompletedTask;
    }
}
