using System.Buffers.Binary;
using System.Security.Cryptography;
using FlyMQ.Base.Files;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// The file of the log: a header, one frame of records for each flush, and zeros. The zeros are room that nobody else
/// can take from a full disk. One thread at a time may call it, and every call blocks.
/// </summary>
/// <remarks>
/// A frame is written only when the one before it is flushed. So a bad frame is a torn write if nothing follows it,
/// and damage if a frame does. An empty frame follows each flush, and the next frame overwrites it. It shows that the
/// last frame was whole once.
/// </remarks>
internal sealed class LogFile : IDisposable
{
    public const string Name = "raft.log";

    private const byte Format = 1;

    // Magic, format, salt, checksum.
    private const int HeaderBytes = 20,
        FormatAt = 11,
        SaltAt = 12;

    // Position in the file, length of the records, their checksum, and the checksum of these three with the salt.
    private const int FrameBytes = 20,
        LengthAt = 8,
        RecordsCrcAt = 12;

    private const int CrcAt = 16,
        BlockBytes = 64 << 10;

    private readonly IFiles _files;
    private readonly string _path;
    private IFile _file;

    // The salt keeps clients from putting a frame into a command.
    private uint _salt;
    private long _end;
    private long _length;

    private LogFile(IFiles files, string path, IFile file) => (_files, _path, _file) = (files, path, file);

    /// <summary>The bytes that can be appended without asking the disk for more.</summary>
    public long Room => _length - _end - FrameBytes;

    private static ReadOnlySpan<byte> Magic => "FlyMQ raft\n"u8;

    /// <summary>Makes the file, or replaces it. It is durable when this returns.</summary>
    public static void Create(IFiles files, string folder, IReadOnlyList<LogRecord> records)
    {
        var path = Path.Combine(folder, Name);
        WriteBeside(files, path, records, room: 0).Dispose();
        AtomicFile.TakePlace(files, path);
        files.SyncFolder(folder);
    }

    /// <summary>Replays the file into <paramref name="content"/>. All that was read is durable.</summary>
    /// <exception cref="LogDamagedException">Something is missing that had been flushed.</exception>
    public static LogFile Open(IFiles files, string folder, LogContent content)
    {
        var path = Path.Combine(folder, Name);
        var log = new LogFile(files, path, files.Open(path, FileOpenMode.Existing));
        try
        {
            log.Recover(content);
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Replays the file and changes nothing in it, so another process may be appending.</summary>
    /// <exception cref="LogDamagedException">It is damaged, or has got several frames while its last one was read.</exception>
    public static void Read(IFiles files, string folder, LogContent content)
    {
        var path = Path.Combine(folder, Name);
        using var log = new LogFile(files, path, files.Open(path, FileOpenMode.Read));
        log.Replay(content);
    }

    /// <summary>Writes and flushes records. After an exception the file must not be used again.</summary>
    public void Append(IReadOnlyList<LogRecord> records)
    {
        var bytes = Encode(records);
        if (!TryReserve(FrameBytes + bytes.Length))
        {
            throw new StorageFullException($"No room for {bytes.Length} bytes in {_path}.");
        }

        WriteFrame(bytes);
        _file.Flush();
        WriteEndMark();
    }

    /// <returns>False when the disk is full.</returns>
    public bool TryReserve(long room)
    {
        if (Room >= room)
        {
            return true;
        }

        var length = _end + FrameBytes + room;
        try
        {
            WriteZeros(_length, length);
        }
        catch (StorageFullException)
        {
            return false;
        }

        _file.Flush();
        _length = length;
        return true;
    }

    /// <summary>Replaces the file by one that holds only these records, and has no less room.</summary>
    /// <returns>False when the disk is full or no file can be opened. The old file is still in use then.</returns>
    public bool TryRewrite(IReadOnlyList<LogRecord> records)
    {
        LogFile? next = null;
        try
        {
            next = WriteBeside(_files, _path, records, Room);
            AtomicFile.TakePlace(_files, _path);
        }
        catch (StorageShortageException)
        {
            next?.Dispose();
            _files.Delete(Beside(_path));
            return false;
        }

        _file.Dispose();
        (_file, _salt, _end, _length) = (next._file, next._salt, next._end, next._length);
        _files.SyncFolder(Path.GetDirectoryName(_path)!);
        return true;
    }

    public void Dispose() => _file.Dispose();

    private static string Beside(string path) => path + ".tmp";

    private static LogFile WriteBeside(IFiles files, string path, IReadOnlyList<LogRecord> records, long room)
    {
        files.Delete(Beside(path));
        var log = new LogFile(files, path, files.Open(Beside(path), FileOpenMode.CreateNew))
        {
            _salt = BitConverter.ToUInt32(RandomNumberGenerator.GetBytes(sizeof(uint))),
            _end = HeaderBytes,
        };
        try
        {
            Span<byte> header = stackalloc byte[HeaderBytes];
            Magic.CopyTo(header);
            header[FormatAt] = Format;
            BinaryPrimitives.WriteUInt32LittleEndian(header[SaltAt..], log._salt);
            BinaryPrimitives.WriteUInt32LittleEndian(header[CrcAt..], Crc32C.Compute(header[..CrcAt]));
            log._file.Write(header, 0);
            log.WriteFrame(Encode(records));
            log.WriteEndMark();
            log._length = log._end + FrameBytes + room;
            log.WriteZeros(log._end + FrameBytes, log._length);
            log._file.Flush();
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    private static ReadOnlyMemory<byte> Encode(IReadOnlyList<LogRecord> records)
    {
        var writer = new MetadataWriter(LogRecord.Overhead + records.Sum(record => record.MaxBytes));
        writer.List(records, LogRecord.Write);
        return writer.Written;
    }

    private static uint UInt32At(ReadOnlySpan<byte> bytes, int at) =>
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[at..]);

    private void WriteFrame(ReadOnlyMemory<byte> records)
    {
        _file.Write([HeadOf(records.Span), records], _end);
        _end += FrameBytes + records.Length;
    }

    private void WriteEndMark() => _file.Write(HeadOf([]), _end);

    private byte[] HeadOf(ReadOnlySpan<byte> records)
    {
        var head = new byte[FrameBytes];
        BinaryPrimitives.WriteInt64LittleEndian(head, _end);
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(LengthAt), records.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(RecordsCrcAt), Crc32C.Compute(records));
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(CrcAt), Crc32C.Compute(head.AsSpan(0, CrcAt)) ^ _salt);
        return head;
    }

    private bool IsHead(ReadOnlySpan<byte> head, long position) =>
        BinaryPrimitives.ReadInt64LittleEndian(head) == position
        && UInt32At(head, CrcAt) == (Crc32C.Compute(head[..CrcAt]) ^ _salt);

    private void WriteZeros(long from, long to)
    {
        var zeros = new byte[Math.Min(BlockBytes, to - from)];
        for (; from < to; from += zeros.Length)
        {
            _file.Write(zeros.AsSpan(0, (int)Math.Min(zeros.Length, to - from)), from);
        }
    }

    private void Recover(LogContent content)
    {
        // A killed process leaves writes in the cache, and a failed flush leaves bytes there that the disk lacks.
        _file.Flush();
        _file.DropFromCache(0, 0);
        if (!Replay(content))
        {
            WriteEndMark();
        }
    }

    /// <returns>False if the last write was torn.</returns>
    private bool Replay(LogContent content)
    {
        _length = _file.Length;
        ReadHeader();

        var block = new ReadAhead(_file, BlockBytes);
        _end = HeaderBytes;
        while (true)
        {
            // The file's length is durable before a frame is written, and leaves room for the head of the next one.
            var head = Room >= 0 ? block.Read(_end, FrameBytes) : throw Damage("is cut short");
            if (!IsHead(head, _end))
            {
                break;
            }

            var (length, crc) = (
                BinaryPrimitives.ReadInt32LittleEndian(head[LengthAt..]),
                UInt32At(head, RecordsCrcAt)
            );
            if (length == 0)
            {
                return true;
            }

            var records = length <= Room ? block.Read(_end + FrameBytes, length) : throw Damage("is cut short");
            if (Crc32C.Compute(records) != crc)
            {
                break;
            }

            foreach (var record in new MetadataReader(records).List(LogRecord.Read))
            {
                content.Apply(record);
            }

            _end += FrameBytes + length;
        }

        if (_end == HeaderBytes || HasHeadAfter(_end, block))
        {
            throw Damage($"does not match its checksum at byte {_end}");
        }

        return false;
    }

    private void ReadHeader()
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (_file.Read(header, 0) < HeaderBytes || UInt32At(header, CrcAt) != Crc32C.Compute(header[..CrcAt]))
        {
            throw Damage("has a damaged header");
        }

        if (!header.StartsWith(Magic) || header[FormatAt] != Format)
        {
            throw new MetadataFormatException($"{_path} has format {header[FormatAt]} (known: {Format})");
        }

        _salt = UInt32At(header, SaltAt);
    }

    private bool HasHeadAfter(long position, ReadAhead block)
    {
        while (++position + FrameBytes <= _length)
        {
            if (IsHead(block.Read(position, FrameBytes), position))
            {
                return true;
            }
        }

        return false;
    }

    private LogDamagedException Damage(string what) => new(_path, what);

    /// <summary>Serves many small reads from few large ones.</summary>
    private sealed class ReadAhead(IFile file, int blockBytes)
    {
        private byte[] _block = new byte[blockBytes];
        private long _from;
        private int _count;

        /// <returns>Valid until the next call.</returns>
        public ReadOnlySpan<byte> Read(long position, int count)
        {
            if (position < _from || position + count > _from + _count)
            {
                _block = count > _block.Length ? new byte[count] : _block;
                (_from, _count) = (position, file.Read(_block, position));
            }

            return _block.AsSpan(0, _count).Slice((int)(position - _from), count);
        }
    }
}
