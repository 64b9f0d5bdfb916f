using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Reads the lines that are added to <c>audit.log</c>, also when the broker archives it and begins a new one.</summary>
public sealed class TrailFollower : IDisposable
{
    private const int MaxBytesAtOnce = 1024 * 1024;

    private readonly IFiles _files;
    private readonly string _path;
    private IFile? _file;
    private long _position;

    /// <summary>Begins at the end of the trail.</summary>
    public TrailFollower(IFiles files, string folder)
    {
        _files = files;
        _path = Path.Combine(folder, TrailNames.Current);
        Open();
        _position = _file?.Length ?? 0;
    }

    /// <summary>The events that match among the lines written since the last call.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public IEnumerable<AuditRecord> New(AuditQuery query)
    {
        var filter = new AuditFilter(query);
        var buffer = new byte[MaxBytesAtOnce];
        while (true)
        {
            // Asked before the file is read: what was written before it was archived is read to its end.
            var isArchived = _file is null || _file.PlaceOf(_path) != FilePlace.Here;
            _position = _file?.Length < _position ? 0 : _position;
            var read = _file?.Read(buffer, _position) ?? 0;
            var whole = buffer.AsSpan(0, read).LastIndexOf((byte)'\n') + 1;
            _position += whole;
            for (var start = 0; start < whole;)
            {
                var length = buffer.AsSpan(start, whole - start).IndexOf((byte)'\n');
                if (filter.Match(buffer.AsSpan(start, length)) is { } record)
                {
                    yield return record;
                }

                start += length + 1;
            }

            if (whole > 0)
            {
                continue;
            }

            if (!isArchived || !Open())
            {
                yield break;
            }
        }
    }

    public void Dispose() => _file?.Dispose();

    private bool Open()
    {
        if (!_files.FileExists(_path))
        {
            return false;
        }

        _file?.Dispose();
        _file = _files.Open(_path, FileOpenMode.Read);
        _position = 0;
        return true;
    }
}
