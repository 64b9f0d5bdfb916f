using System.Buffers;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>Writes lines to <c>audit.log</c> and archives it when it is full or of another day. Used by one thread.</summary>
/// <remarks>Methods throw an <see cref="IOException"/> when the disk fails, and may run out of memory. The events do not count as written then, and the caller tries again with the same ones.</remarks>
internal sealed class TrailWriter : IDisposable
{
    /// <summary>A write takes no more lines once it has this size.</summary>
    public const int MaxBatchBytes = 1024 * 1024;

    private readonly IFiles _files;
    private readonly AuditOptions _options;
    private readonly TimeProvider _time;
    private readonly ChainHead _known;
    private readonly CheckpointSigner _signer;
    private readonly LineWriter _lines;
    private readonly string _path;
    private readonly ArrayBufferWriter<byte> _batch = new(64 * 1024);
    private readonly List<TrailEntry> _repairs = [];
    private bool _recovered;

    /// <summary>The name of the file that has the torn end. On a full disk the repair is tried every second, and one copy is enough.</summary>
    private string? _tornCopy;

    /// <summary>The open file; null when the next write must find or create one.</summary>
    private IFile? _file;

    /// <summary>False while a power failure could bring back old names of files.</summary>
    private bool _isFolderSynced;

    /// <summary>A write has failed: the file may have bytes after <see cref="_length"/>.</summary>
    private bool _failed;

    // The part that is on disk: the file's length, the day of its last line, and the number of lines since the last checkpoint.
    private long _length;
    private string _day = "";
    private int _unsigned;

    /// <summary>The latest time of the file's events. The clock may have been set back since.</summary>
    private DateTimeOffset _latest;

    /// <param name="files">The file system.</param>
    /// <param name="options">The trail's options.</param>
    /// <param name="nodeId">The node whose trail it is.</param>
    /// <param name="time">The clock.</param>
    /// <param name="known">The last signed line that the cluster remembers; <see cref="ChainHead.Start"/> when there is none.</param>
    /// <exception cref="InvalidDataException">The key file holds no key.</exception>
    /// <exception cref="IOException">The key file can be neither read nor created.</exception>
    public TrailWriter(IFiles files, AuditOptions options, int nodeId, TimeProvider time, ChainHead known)
    {
        _files = files;
        _known = known;
        _options = options;
        _time = time;
        _path = Path.Combine(options.Folder, TrailNames.Current);
        _signer = CheckpointSigner.Open(files, options.KeyPath);
        _lines = new LineWriter(nodeId, _signer) { HasDistinctTimes = options.HasDistinctTimes };
    }

    /// <summary>The last line on disk.</summary>
    public ChainHead Head { get; private set; } = ChainHead.Start;

    /// <summary>The last checkpoint on disk.</summary>
    public ChainHead Signed { get; private set; } = ChainHead.Start;

    /// <summary>Whether the file still has to be recovered, or events about repairs wait. <see cref="Append"/> does both.</summary>
    public bool HasRepairs => !_recovered || _repairs.Count > 0;

    /// <summary>Counts the files that were archived.</summary>
    public long Archived { get; private set; }

    /// <summary>Lines and bytes that this process has written.</summary>
    public (long Lines, long Bytes) Written { get; private set; }

    /// <summary>Brings events to the disk.</summary>
    /// <returns>The number of events that were written: all of them, unless they are large.</returns>
    public int Append(IReadOnlyList<TrailEntry> entries)
    {
        var now = _time.GetUtcNow();
        Open(now);
        if (_length > 0 && (_length >= _options.RotateBytes || _day != DayOf(now)))
        {
            Sign(now);
            if (_file is not null)
            {
                Archive(now);
                Close();
            }

            Open(now);
        }

        if (_repairs.Count > 0)
        {
            TrailEntry[] repairs = [.. _repairs];
            Write(repairs, now);
            _repairs.RemoveRange(0, repairs.Length);
            Open(now);
        }

        return entries.Count > 0 ? Write(entries, now) : 0;
    }

    /// <summary>Signs the lines that no checkpoint covers yet.</summary>
    public void Sign()
    {
        var now = _time.GetUtcNow();
        Open(now);
        Sign(now);
    }

    public void Dispose()
    {
        _file?.Dispose();
        _lines.Dispose();
        _signer.Dispose();
    }

    private static string DayOf(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    private static TrailEntry Repair(DateTimeOffset now, string action, string error, params KeyValuePair<string, string>[] notes) =>
        new(new AuditEvent(AuditType.TrailRepair, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, action) { Error = error, Notes = notes }, now);

    private static TrailEntry Checkpoint(DateTimeOffset now) => new(new AuditEvent(AuditType.TrailCheckpoint, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, "Sign"), now);

    private void Sign(DateTimeOffset now)
    {
        if (_unsigned > 0)
        {
            Write([Checkpoint(now)], now);
        }
    }

    /// <summary>Makes sure that there is a file, and that it is as this writer left it.</summary>
    private void Open(DateTimeOffset now)
    {
        // The file at the trail's path was given up, and a repair says why.
        var isLeft = false;
        if (!_recovered)
        {
            Recover(now);
            isLeft = _file is null;
        }

        // Not a part of the recovery, so that it is tried again if memory runs out here.
        if (_known.Seq > 0 && Head.Seq == 0 && _options.IsInNewFolder)
        {
            var lost = new KeyValuePair<string, string>(TrailVerifier.LostThrough, _known.Seq.ToString(CultureInfo.InvariantCulture));
            _repairs.Add(Repair(now, "Replace", $"The node has a new data folder. Lines 1 to {_known.Seq}, and any unsigned ones after them, were in the old one.", lost));
            Head = _known;
        }
        else if (_known.Seq > Head.Seq)
        {
            // The chain goes on after the line that the cluster knows. So the verification misses those that were cut.
            _repairs.Add(Repair(now, "Resume", $"The trail ended at line {Head.Seq}, but line {_known.Seq} had been signed. The lines between were removed."));
            Head = _known;
        }

        if (_failed)
        {
            OpenAgain(now);
        }

        if (_file is not null && _file.Length != _length)
        {
            Leave("Another program changed the length of the file.", now);
            isLeft = true;
        }

        if (_file is null && _files.FileExists(_path))
        {
            var found = _files.Open(_path, FileOpenMode.Existing);
            if (found.Length == 0)
            {
                _file = found;
            }
            else
            {
                // Its lines stay as they are, for the verification to judge.
                found.Dispose();
                Archive(now);
                if (!isLeft)
                {
                    _repairs.Add(Repair(now, "Reopen", "Another program put a file in the place of the trail's."));
                }
            }
        }

        // Before a new file takes the name, the old one must have its new name for good. A power failure could remove it otherwise.
        SyncFolder();
        if (_file is null)
        {
            // The key may have been removed together with the last file.
            PublishKey();
            _file = _files.Open(_path, FileOpenMode.CreateNew);
            _isFolderSynced = false;
            SyncFolder();
        }
    }

    private void SyncFolder()
    {
        if (!_isFolderSynced)
        {
            _files.SyncFolder(_options.Folder);
            _isFolderSynced = true;
        }
    }

    /// <summary>Finds the end of the trail, and cuts off what a kill or a power failure has torn.</summary>
    private void Recover(DateTimeOffset now)
    {
        _files.CreateFolder(_options.Folder);
        PublishKey();
        if (_files.FileExists(_path))
        {
            RecoverFile(now);
        }
        else
        {
            Head = TrailFiles.LastLine(_files, _options.Folder);
        }

        _recovered = true;
    }

    // Written only if it is another one: a full disk may still have room for lines.
    private void PublishKey()
    {
        var path = Path.Combine(_options.Folder, CheckpointKey.FileName);
        var key = System.Text.Encoding.ASCII.GetBytes(_signer.PublicKey.Pem);
        if (!_files.FileExists(path) || !AtomicFile.Read(_files, path).AsSpan().SequenceEqual(key))
        {
            AtomicFile.Write(_files, path, key);
        }
    }

    private void RecoverFile(DateTimeOffset now)
    {
        string? damage = null;
        var file = _files.Open(_path, FileOpenMode.Existing);
        try
        {
            var end = TrailEnd.Read(file);
            Head = end.Head ?? TrailFiles.LastLine(_files, _options.Folder);
            damage = end.IsUnreadable ? "The disk cannot read the end of the file." : end.Head is null && end.Length > 0 ? "The end of the file is damaged." : null;
            (_length, _day, _unsigned) = (end.Length, end.LastDay, end.IsSigned ? 0 : _options.CheckpointLines);
            _latest = end.LastTime;
            if (!end.IsUnreadable)
            {
                Secure(file, end.Length);
            }

            if (file.Length > end.Length)
            {
                Mend(file, end.Length, now);
            }
        }
        catch
        {
            file.Dispose();
            _file = null;
            throw;
        }

        _file = file;
        if (damage is not null)
        {
            Leave(damage, now);
        }
    }

    // The last process may have failed to flush these bytes before it was killed. Linux then has them in memory as if they were on disk, so they are written again.
    private static void Secure(IFile file, long length)
    {
        var start = Math.Max(0, length - TrailEnd.MaxTornBytes);
        var bytes = new byte[length - start];
        file.Read(bytes, start);
        file.Write(bytes, start);
        file.Flush();
    }

    // The event takes the place of the torn bytes before they are cut, so that no crash hides the repair.
    private void Mend(IFile file, long length, DateTimeOffset now)
    {
        var torn = new byte[file.Length - length];
        file.Read(torn, length);
        var notes = new List<KeyValuePair<string, string>> { new("removed_bytes", torn.Length.ToString(CultureInfo.InvariantCulture)) };
        if (torn.AsSpan().IndexOfAnyExcept((byte)0) >= 0)
        {
            notes.Add(new("kept_in", Keep(torn, now)));
        }

        _batch.ResetWrittenCount();
        var head = _lines.Write(Repair(now, "Mend", "The last write did not reach the disk whole. None of its events was acknowledged.", [.. notes]), Head, _batch);
        file.Write(_batch.WrittenSpan, length);
        file.Flush();
        file.Truncate(length + _batch.WrittenCount);
        file.Flush();
        (Head, _length, _day) = (head, length + _batch.WrittenCount, DayOf(now));
        _unsigned++;
    }

    private string Keep(byte[] torn, DateTimeOffset now)
    {
        var path = Path.Combine(_options.Folder, _tornCopy ??= TrailNames.TornBytes(Latest(now), Head.Seq));
        if (!_files.FileExists(path))
        {
            AtomicFile.Replace(_files, path, torn);
        }

        _files.SyncFolder(_options.Folder);
        return _tornCopy;
    }

    // After an error the file must be opened again: only a new handle reports reliably whether a flush succeeds.
    private void OpenAgain(DateTimeOffset now)
    {
        if (_file is not null)
        {
            _file.Truncate(_length);
            if (_file.PlaceOf(_path) == FilePlace.Here)
            {
                var again = _files.Open(_path, FileOpenMode.Existing);
                _file.Dispose();
                _file = again;
                // The disk may have some of the failed write. A power failure could otherwise mix that with the next one, into a line that looks forged.
                _file.Flush();
            }
            else
            {
                Leave("The file was moved or deleted.", now);
            }
        }

        _failed = false;
    }

    private void Leave(string reason, DateTimeOffset now)
    {
        _repairs.Add(Repair(now, "Reopen", reason));
        Close();
    }

    private void Close()
    {
        _file!.Dispose();
        _file = null;
        _length = 0;
    }

    /// <summary>Gives the file at the trail's path the name of an archive.</summary>
    private void Archive(DateTimeOffset now)
    {
        var attempt = 0;
        string archive;
        do
        {
            archive = Path.Combine(_options.Folder, TrailNames.Archive(Latest(now), Head.Seq, attempt++));
        }
        while (_files.FileExists(archive) || _files.FileExists(archive + TrailNames.Compressed));
        _files.Rename(_path, archive);
        (_isFolderSynced, _latest) = (false, default);
        Archived++;
    }

    // Retention and queries take the time in a file's name for that of its newest event.
    private DateTimeOffset Latest(DateTimeOffset time) => time > _latest ? time : _latest;

    private int Write(IReadOnlyList<TrailEntry> entries, DateTimeOffset now)
    {
        _batch.ResetWrittenCount();
        var (head, signed, unsigned, taken) = (Head, Signed, _unsigned, 0);
        while (taken < entries.Count && _batch.WrittenCount < MaxBatchBytes)
        {
            var entry = entries[taken++];
            _latest = Latest(entry.Time);
            head = _lines.Write(entry, head, _batch);
            unsigned = entry.Event.Type == AuditType.TrailCheckpoint ? 0 : unsigned + 1;
            if (unsigned >= _options.CheckpointLines)
            {
                head = _lines.Write(Checkpoint(now), head, _batch);
                unsigned = 0;
            }

            signed = unsigned == 0 ? head : signed;
        }

        // Nothing may allocate between the write and the new head. A retry would repeat the numbers of the lines.
        var (lines, day) = (head.Seq - Head.Seq, DayOf(now));
        WriteBatch(now);
        (Head, Signed, _unsigned, _day) = (head, signed, unsigned, day);
        Written = (Written.Lines + lines, Written.Bytes + _batch.WrittenCount);
        return taken;
    }

    private void WriteBatch(DateTimeOffset now)
    {
        try
        {
            _file!.Write(_batch.WrittenSpan, _length);
            _file.Flush();
            var place = _file.PlaceOf(_path);
            if (place == FilePlace.Deleted)
            {
                // The batch has gone with the file, so it is written again.
                Leave("The file was deleted or replaced.", now);
                Open(now);
                _file.Write(_batch.WrittenSpan, _length);
                _file.Flush();
            }

            if (place == FilePlace.Moved)
            {
                Leave("The file was moved.", now);
            }
            else
            {
                _length += _batch.WrittenCount;
            }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }
}
