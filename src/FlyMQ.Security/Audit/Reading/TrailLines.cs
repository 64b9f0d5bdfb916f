using System.IO.Compression;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>The lines of one file of the trail, compressed or not, from the first to the last. Memory stays the same whatever the file's size.</summary>
internal sealed class TrailLines : IDisposable
{
    private readonly Stream _stream;
    private readonly byte[] _buffer = new byte[2 * LineWriter.MaxBytes];
    private int _start;
    private int _end;

    private TrailLines(Stream stream) => _stream = stream;

    /// <summary>The line that <see cref="MoveNext"/> found, without its line break.</summary>
    public ReadOnlyMemory<byte> Line { get; private set; }

    /// <summary>False for the last line of a file that does not end with a line break, and for a part of a line that is too long to be the trail's.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>The lines of <c>audit.log</c>, which is open already and is closed with them.</summary>
    public static TrailLines Of(IFile file) => new(new FileAsStream(file, writes: false));

    /// <exception cref="FileNotFoundException">There is neither the file nor its compressed archive.</exception>
    public static TrailLines Open(IFiles files, string path)
    {
        try
        {
            return new TrailLines(OpenStream(files, path));
        }
        catch (FileNotFoundException) when (!path.EndsWith(TrailNames.Compressed, StringComparison.Ordinal))
        {
            // The broker may have compressed it since the folder was listed.
            return new TrailLines(OpenStream(files, path + TrailNames.Compressed));
        }
    }

    /// <exception cref="InvalidDataException">A compressed file is damaged.</exception>
    public bool MoveNext()
    {
        while (true)
        {
            var read = _buffer.AsSpan(_start, _end - _start);
            var length = read.IndexOf((byte)'\n');
            if (length >= 0 || read.Length == _buffer.Length)
            {
                IsWhole = length >= 0;
                return Take(IsWhole ? length : read.Length, IsWhole ? 1 : 0);
            }

            read.CopyTo(_buffer);
            (_start, _end) = (0, read.Length);
            var more = _stream.Read(_buffer, _end, _buffer.Length - _end);
            if (more == 0)
            {
                IsWhole = false;
                return _end > 0 && Take(_end, 0);
            }

            _end += more;
        }
    }

    public void Dispose() => _stream.Dispose();

    private static Stream OpenStream(IFiles files, string path)
    {
        var file = new FileAsStream(files.Open(path, FileOpenMode.Read), writes: false);
        return path.EndsWith(TrailNames.Compressed, StringComparison.Ordinal) ? new GZipStream(file, CompressionMode.Decompress) : file;
    }

    private bool Take(int length, int lineBreak)
    {
        Line = _buffer.AsMemory(_start, length);
        _start += length + lineBreak;
        return true;
    }
}
