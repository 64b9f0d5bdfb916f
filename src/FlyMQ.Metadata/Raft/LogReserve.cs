#pragma warning disable RS0030 // The metadata folder is the library's own; what is reserved is its next files.
namespace FlyMQ.Metadata.Raft;

/// <summary>
/// Room on disk that the metadata log has before it needs it. The library ends for good when its log meets a full disk, so every page that a proposal may write is
/// there already, filled with zeros: nobody else can take that room. A proposal that does not fit is refused before it reaches the library.
/// </summary>
/// <remarks>
/// The library keeps its log in files of one page each, named by their number: entries in <c>data/</c>, 64 bytes about each entry in <c>metadata/</c>. A page that is
/// there is used as it is. <c>FullDiskTests</c> fails when an upgrade changes that.
/// </remarks>
internal sealed class LogReserve
{
    /// <summary>The library's <c>ChunkSize</c>.</summary>
    public const int DataPageBytes = 1024 * 1024;

    private const int MetadataPageBytes = 4096, MetadataEntryBytes = 64;
    private const int DataPagesAhead = 2, MetadataPagesAhead = 16;

    // Proposals take room in turn. They wait for theirs without a thread, because the disk may take long.
    private readonly SemaphoreSlim _turn = new(1);
    private readonly string _data;
    private readonly string _metadata;
    private long _dataEnd;
    private long _dataPages;
    private long _metadataPages;

    /// <summary>Before the log is opened: finds its end, and takes what room there is.</summary>
    /// <param name="logFolder">The library's folder.</param>
    public LogReserve(string logFolder)
    {
        _data = Path.Combine(logFolder, "data");
        _metadata = Path.Combine(logFolder, "metadata");
        Directory.CreateDirectory(_data);
        Directory.CreateDirectory(_metadata);
        _dataEnd = EndOf(_data, DataPageBytes);
        _dataPages = _dataEnd / DataPageBytes;
        _metadataPages = EndOf(_metadata, MetadataPageBytes) / MetadataPageBytes;
        ExtendPast(_dataPages, _metadataPages);
    }

    /// <summary>Takes room for one more entry.</summary>
    /// <param name="lastIndex">The log's last entry.</param>
    /// <param name="pending">Entries that are on their way to it at most.</param>
    /// <param name="bytes">The entry's length.</param>
    /// <param name="mayUseAll">False leaves half of the reserve to commands that make room.</param>
    /// <returns>False when the disk is full.</returns>
    public async ValueTask<bool> TryTakeAsync(long lastIndex, int pending, int bytes, bool mayUseAll)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            var dataPage = (_dataEnd + bytes) / DataPageBytes;
            var metadataPage = (lastIndex + pending + 2) * MetadataEntryBytes / MetadataPageBytes;
            if (_dataPages <= dataPage + DataPagesAhead || _metadataPages <= metadataPage + MetadataPagesAhead)
            {
                // The caller's thread may poll sockets, or have a turn that other requests wait for.
                await Task.Run(() => ExtendPast(dataPage, metadataPage)).ConfigureAwait(false);
            }

            if (_dataPages <= dataPage + (mayUseAll ? 0 : DataPagesAhead / 2) || _metadataPages <= metadataPage + (mayUseAll ? 0 : MetadataPagesAhead / 2))
            {
                return false;
            }

            _dataEnd += bytes;
            return true;
        }
        finally
        {
            _turn.Release();
        }
    }

    private void ExtendPast(long dataPage, long metadataPage)
    {
        Extend(ref _dataPages, dataPage + 1 + DataPagesAhead, _data, DataPageBytes);
        Extend(ref _metadataPages, metadataPage + 1 + MetadataPagesAhead, _metadata, MetadataPageBytes);
    }

    // Everything after the last byte that is not zero is free to be written.
    private static long EndOf(string folder, int pageBytes)
    {
        // Whole pages would be large objects, and cause a collection at every start.
        Span<byte> piece = stackalloc byte[32 << 10];
        foreach (var page in Directory.EnumerateFiles(folder).Select(Path.GetFileName).Select(name => long.TryParse(name, out var page) ? page : -1).Where(p => p >= 0).OrderDescending())
        {
            using var file = File.OpenHandle(PathOf(folder, page));
            var end = 0L;
            for (var position = 0L; RandomAccess.Read(file, piece, position) is > 0 and var read; position += read)
            {
                end = piece[..read].LastIndexOfAnyExcept((byte)0) is >= 0 and var last ? position + last + 1 : end;
            }

            if (end > 0)
            {
                return (page * pageBytes) + end;
            }
        }

        return 0;
    }

    private static void Extend(ref long pages, long wanted, string folder, int pageBytes)
    {
        var extended = pages;
        while (extended < wanted && TryReserve(PathOf(folder, extended), pageBytes))
        {
            extended++;
        }

        // A page counts once its name is on disk too. If that fails, the next proposal tries again.
        if (extended > pages && PageFiles.TrySync(folder))
        {
            pages = extended;
        }
    }

    private static bool TryReserve(string path, int pageBytes)
    {
        if (File.Exists(path))
        {
            // The library made it, and it has blocks only where something was written. Or it is of a version that did not flush it, and a power loss cut it short.
            return PageFiles.TryFill(path, pageBytes);
        }

        // Whole and flushed before it has its name: the library may open it at any time, and a power loss must not leave the name without the blocks.
        var beside = path + ".new";
        try
        {
            using (var file = File.OpenHandle(beside, FileMode.Create, FileAccess.Write))
            {
                RandomAccess.Write(file, new byte[pageBytes], 0);
                PageFiles.Sync(file);
            }

            File.Move(beside, path);
            return true;
        }
        catch (IOException)
        {
            // The disk is full. The caller sees it by the number of pages.
            File.Delete(beside);
            return false;
        }
    }

    private static string PathOf(string folder, long page) => Path.Combine(folder, page.ToString(System.Globalization.CultureInfo.InvariantCulture));
}
