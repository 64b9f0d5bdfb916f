using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Journal;

/// <summary>One file of the journal. Its <see cref="JournalGeneration"/> is the number of the life it is in; written by the journal's writer only.</summary>
internal sealed class JournalFile(string path, IFile file) : IDisposable
{
    private bool _isUnsynced;

    public string Path => path;

    public IFile File => file;

    /// <summary>Segments may refer to its batches, so it has one life only.</summary>
    public bool IsKept { get; init; }

    public long Generation { get; set; }

    /// <summary>The sequence of the last record that was flushed into the file.</summary>
    public long LastSequence { get; set; }

    public long Written { get; set; }

    /// <summary>Behind this the file has only zeros.</summary>
    public long UsedBytes { get; set; }

    /// <summary>The earliest life that may have left bytes; 0 for one of another process, and the maximum if there are none.</summary>
    public long OldestGeneration { get; set; } = long.MaxValue;

    /// <summary>Set by the writer after each write, cleared by the flusher before it flushes (<see cref="SyncMode.Interval"/>).</summary>
    public bool IsUnsynced
    {
        get => Volatile.Read(ref _isUnsynced);
        set => Volatile.Write(ref _isUnsynced, value);
    }

    /// <summary>The flusher has the file's handle: until it is done nobody closes the file or gives it another life. Under the journal's lock.</summary>
    public bool IsFlushing { get; set; }

    public void Dispose() => file.Dispose();
}
