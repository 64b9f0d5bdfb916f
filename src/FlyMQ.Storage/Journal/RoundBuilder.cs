using System.Collections;
using System.Collections.Concurrent;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Journal;

/// <summary>Gives each record of the journal its place in a chunk and in a file, and gathers the records into rounds of whole pages. Used under the journal's lock.</summary>
/// <param name="chunks">The pool that memory is taken from.</param>
/// <param name="options">The sizes of chunks and files.</param>
/// <param name="time">The clock that measures how fast a file fills.</param>
/// <param name="generation">The generation of the first file.</param>
internal sealed class RoundBuilder(ChunkPool chunks, LogStoreOptions options, TimeProvider time, long generation) : IDisposable
{
    private Chunk? _chunk;
    private int _position;
    private int _rangeStart;
    private long _rangeSequence;
    private long _filePosition;
    private long _round = 1;
    private volatile bool _mayKeep;
    private bool _isKept;
    private bool _isFileEnded;
    private BitArray? _copiedPages;
    private long _largeBytes;
    private long? _fileBeganAt;

    /// <summary>The round that gets new records.</summary>
    public FlushRound Filling { get; private set; } = new();

    /// <summary>The number of that round. Needs no lock.</summary>
    public long Round => Volatile.Read(ref _round);

    /// <summary>The generation of the file that gets new records.</summary>
    public long Generation { get; private set; } = generation;

    /// <summary>For each kept file, the pages in which a record begins or ends that is not kept. The collector takes them out once the file is full.</summary>
    public ConcurrentDictionary<long, BitArray> CopiedPages { get; } = [];

    /// <summary>False if the next file has to be a reused one. Needs no lock.</summary>
    public bool MayKeep
    {
        get => _mayKeep;
        set => _mayKeep = value;
    }

    /// <summary>Finds the place for the next record. It allocates all that is needed, so <see cref="Advance"/> and <see cref="Touch"/> cannot fail.</summary>
    /// <exception cref="OutOfMemoryException"/>
    public (Chunk Chunk, int Position) Reserve(int size)
    {
        Filling.Logs.EnsureCapacity(Filling.Logs.Count + 1);
        if (_fileBeganAt is null)
        {
            BeginFile(Generation, options.Keeping.KeepsFirstFile);
        }

        MakeRoomFor(size);
        return (_chunk!, _position);
    }

    /// <summary>Counts the reserved record as a batch that could be kept, and returns its place if its file is kept.</summary>
    public KeptPlace Keep(int batchBytes)
    {
        _largeBytes += batchBytes;
        return _isKept ? new KeptPlace(Generation, (int)_filePosition + (_position - _rangeStart) + JournalRecord.HeaderSize) : default;
    }

    /// <summary>Notes the reserved record as one that no segment will refer to.</summary>
    public void NoteCopied(int size)
    {
        if (_copiedPages is { } pages)
        {
            var first = _filePosition + (_position - _rangeStart);
            pages[(int)Math.Min(first / ChunkPool.PageSize, pages.Length - 1)] = true;
            pages[(int)Math.Min((first + size - 1) / ChunkPool.PageSize, pages.Length - 1)] = true;
        }
    }

    /// <summary>The next record begins a file.</summary>
    public void EndFile() => _isFileEnded = true;

    /// <summary>The next record begins a page.</summary>
    public void EndPage() => CloseRange(releaseChunk: false);

    /// <summary>Adds the record that the caller has written to the reserved place.</summary>
    public void Advance(int size, long sequence) => (_position, _rangeSequence) = (_position + size, sequence);

    /// <summary>Notes where a log ends in this round.</summary>
    public void Touch(JournaledLog log, Offset end)
    {
        if (log.Round == _round)
        {
            Filling.Logs[log.Index] = new TouchedLog(log, end);
            return;
        }

        log.Round = _round;
        log.Index = Filling.Logs.Count;
        Filling.Logs.Add(new TouchedLog(log, end));
    }

    /// <summary>Ends the round at a page boundary.</summary>
    /// <param name="next">An empty round, which is filled next.</param>
    /// <returns>Null if the round has nothing to write. It then stays open.</returns>
    public FlushRound? Finish(FlushRound next)
    {
        CloseRange(releaseChunk: false);
        if (Filling.Ranges.Count == 0)
        {
            return null;
        }

        var finished = Filling;
        Filling = next;
        _round++;
        return finished;
    }

    public void Dispose()
    {
        _chunk?.Release();
        _chunk = null;
    }

    private void BeginFile(long next, bool isWorthKeeping)
    {
        // First, because it may throw.
        var pages = isWorthKeeping && MayKeep ? CopiedPages[next] = new BitArray((options.JournalFileBytes / ChunkPool.PageSize) + 1) : null;
        (Generation, _copiedPages, _isKept, _isFileEnded) = (next, pages, pages is not null, false);
        (_largeBytes, _fileBeganAt) = (0, time.GetTimestamp());
    }

    private void MakeRoomFor(int size)
    {
        if (_chunk is not null && _chunk.Size - _position < size)
        {
            CloseRange(releaseChunk: true);
        }

        if (_chunk is null)
        {
            _chunk = chunks.Rent(size);
            _position = 0;
            _rangeStart = 0;
        }

        var inRange = _position - _rangeStart;
        if (_filePosition + inRange > 0 && (_isFileEnded || _filePosition + ChunkPool.AlignUp(inRange + size) > options.JournalFileBytes))
        {
            CloseRange(releaseChunk: false);
            BeginFile(JournalGeneration.Next(Generation), options.Keeping.KeepsNextFile(_largeBytes, _filePosition, time.GetElapsedTime(_fileBeganAt!.Value)));
            _filePosition = 0;
            if (_chunk is null || _chunk.Size - _position < size)
            {
                CloseRange(releaseChunk: true);
                _chunk = chunks.Rent(size);
                _position = 0;
                _rangeStart = 0;
            }
        }
    }

    private void CloseRange(bool releaseChunk)
    {
        if (_chunk is null)
        {
            return;
        }

        var used = _position - _rangeStart;
        if (used == 0 && !releaseChunk)
        {
            return;
        }

        // An empty range only carries the release: earlier ranges of the chunk may still be on their way to the disk.
        var length = ChunkPool.AlignUp(used);
        _chunk.Span(_position, length - used).Clear();
        // A large chunk must not stay open. It can fill the tails by itself, and then no producer would come to complete it.
        releaseChunk |= _rangeStart + length == _chunk.Size || _chunk.Size > options.ChunkBytes;
        Filling.Ranges.Add(new WriteRange(_chunk, _rangeStart, length, Generation, _filePosition, _rangeSequence, releaseChunk, _isKept));
        _filePosition += length;
        _position = _rangeStart + length;
        _rangeStart = _position;
        if (releaseChunk)
        {
            _chunk = null;
        }
    }
}
