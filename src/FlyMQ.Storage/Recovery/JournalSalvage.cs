using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Copies the journal's batches of damaged logs into files beside these logs, because the journal keeps them only until the next checkpoint. Each recovery writes files of its own,
/// <c>journal-N.salvage</c>, where N is the journal's number of the first batch in it. Logs without a folder get <see cref="WaitingRecords"/> instead. Used by the thread that opens the store.
/// </summary>
/// <remarks>
/// A recovery that is interrupted before its checkpoint is repeated from the same journal record. The next one removes the file that was not finished, and gives a finished one the same name
/// again. So copies do not pile up, and no file is replaced whose batches the journal no longer has.
/// </remarks>
internal sealed class JournalSalvage(IFiles files, WaitingRecords waiting) : IDisposable
{
    public const string Suffix = ".salvage", Unfinished = "journal.salvage.new";

    private readonly Dictionary<PartitionLog, (string Unfinished, string Finished)> _paths = [];
    private (PartitionLog Log, IFile File, long Length)? _open;

    /// <param name="log">The log, whose folder has no unfinished file from before.</param>
    /// <param name="sequence">The journal's number of the record.</param>
    /// <param name="batch">Empty when the record is a truncation or a change of the start offset.</param>
    public void Add(PartitionLog log, long sequence, ReadOnlySpan<byte> batch)
    {
        // The next start finds no record of this log in the journal. It must not take the log for whole.
        log.LastingFence ??= log.FenceReason;
        if (batch.IsEmpty)
        {
            return;
        }

        Write(log, sequence, batch);
    }

    /// <summary>Keeps a whole record for the start at which the log's folder is back.</summary>
    public void AddOfAbsent(PartitionLog log, in JournalRecord record, ReadOnlySpan<byte> bytes)
    {
        if (record.Kind == JournalRecordKind.Truncate)
        {
            // A start that is interrupted could not repeat it.
            log.LastingFence ??= $"{log.Folder} was away when its end had to be cut off. Nothing was deleted.";
        }

        Write(log, record.Sequence, bytes[..(JournalRecord.HeaderSize + record.PayloadLength)]);
    }

    /// <summary>Flushes the files and gives them their names. To be called before each checkpoint, which lets go of the journal's records. Durable when it returns.</summary>
    public void Finish()
    {
        Dispose();
        foreach (var (path, finished) in _paths.Values)
        {
            using (var file = files.Open(path, FileOpenMode.Existing))
            {
                file.Flush();
            }

            files.Rename(path, finished);
            files.SyncFolder(Path.GetDirectoryName(path)!);
        }

        _paths.Clear();
    }

    /// <summary>Closes the open file.</summary>
    public void Dispose()
    {
        _open?.File.Dispose();
        _open = null;
    }

    private void Write(PartitionLog log, long sequence, ReadOnlySpan<byte> bytes)
    {
        var (_, file, length) = _open is { } open && open.Log == log ? open : Open(log, sequence);
        file.Write(bytes, length);
        _open = (log, file, length + bytes.Length);
    }

    // One file is open at a time, because thousands of logs may be damaged.
    private (PartitionLog Log, IFile File, long Length) Open(PartitionLog log, long sequence)
    {
        Dispose();
        var isNew = _paths.TryAdd(log, log.IsAbsent
            ? (waiting.PathOf(log.Id, sequence: null), waiting.PathOf(log.Id, sequence))
            : (Path.Combine(log.Folder, Unfinished), Path.Combine(log.Folder, string.Create(CultureInfo.InvariantCulture, $"journal-{sequence:D20}{Suffix}"))));
        var file = files.Open(_paths[log].Unfinished, isNew ? FileOpenMode.CreateNew : FileOpenMode.Existing);
        _open = (log, file, file.Length);
        return _open.Value;
    }
}
