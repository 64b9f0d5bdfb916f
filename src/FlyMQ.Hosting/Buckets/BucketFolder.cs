using System.Collections.Concurrent;
using System.Security.Cryptography;
using FlyMQ.Tiering;

namespace FlyMQ.Hosting.Buckets;

/// <summary>The folder of a <see cref="FolderStore"/>: whether it is there, its paths, and what crashes have left in it. Any thread.</summary>
/// <param name="path">As an address has it.</param>
internal sealed class BucketFolder(string path, string dataDir, TimeProvider time)
{
    /// <summary>The operator creates this file, and the broker never does. A mount point without its file system lacks it.</summary>
    public const string Marker = "flymq-bucket";

    private const string UnfinishedPrefix = ".unfinished-";
    private const int MaxLeftovers = 1000;

    /// <summary>No write takes so long. With a wrong clock one loses its file, fails, and is repeated.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, bool> _leftovers = new(StringComparer.Ordinal);
    private volatile bool _isApart;

    /// <summary>An address has a slash before the letter of a drive.</summary>
    public string Root { get; } = Path.GetFullPath(OperatingSystem.IsWindows() ? path.TrimStart('/') : path);

    /// <summary>Whether a file or folder can be part of a key. That leaves out <c>lost+found</c>, <c>.snapshot</c> and unfinished files.</summary>
    public static bool IsOfKey(string name) => BucketAddress.IsName(name) && name[0] != '.' && name != Marker;

    public static string NewUnfinishedIn(string folder) =>
        Path.Combine(folder, UnfinishedPrefix + RandomNumberGenerator.GetHexString(32, lowercase: true));

    public static bool IsUnfinished(ReadOnlySpan<char> name) =>
        name.StartsWith(UnfinishedPrefix, StringComparison.Ordinal);

    public string PathOf(string key) =>
        key.Split('/') is var names && Array.TrueForAll(names, IsOfKey)
            ? Path.Combine([Root, .. names])
            : throw new ObjectStoreException(StoreCause.MissingObject, "no object of a folder has such a name");

    /// <summary>The folders above a path, from its parent up to the root.</summary>
    public IEnumerable<string> Above(string inner)
    {
        while (inner.Length > Root.Length)
        {
            inner = Path.GetDirectoryName(inner)!;
            yield return inner;
        }
    }

    /// <summary>Checks the marker afterwards too. A file system that goes meanwhile would leave a wrong answer.</summary>
    public T WhileMounted<T>(Func<T> work)
    {
        RequireMarker();
        RequireApart();
        T result;
        try
        {
            result = work();
        }
        catch (IOException)
        {
            RequireMarker();
            throw;
        }

        RequireMarker();
        return result;
    }

    /// <summary>A client of NFS remembers that a name was missing, until the folder is opened again.</summary>
    /// <returns>False if a folder above the path does not exist.</returns>
    public bool TryReopenAbove(string inner)
    {
        try
        {
            foreach (var folder in Above(inner).Reverse())
            {
                Directory.EnumerateFileSystemEntries(folder).GetEnumerator().Dispose();
            }

            return true;
        }
        catch (DirectoryNotFoundException)
        {
            return false;
        }
    }

    /// <summary>Notes an unfinished file or an empty folder for the next change. A listing itself changes nothing, because a restore only reads.</summary>
    public void NoteLeftover(string inner)
    {
        if (_leftovers.Count < MaxLeftovers)
        {
            _leftovers.TryAdd(inner, true);
        }
    }

    /// <summary>What cannot be removed now is noted again by a later listing.</summary>
    public void RemoveLeftovers()
    {
        foreach (var (inner, _) in _leftovers)
        {
            if (!_leftovers.TryRemove(inner, out _))
            {
                continue;
            }

            if (!IsUnfinished(Path.GetFileName(inner)))
            {
                RemoveIfEmpty(inner);
            }
            else if (IsAbandoned(inner))
            {
                Abandon(inner);
            }
        }
    }

    /// <summary>Removes an unfinished file if it can, and the folders that it was alone in.</summary>
    public void Abandon(string unfinished)
    {
        if (TryRemove(() => File.Delete(unfinished)))
        {
            RemoveIfEmpty(Path.GetDirectoryName(unfinished)!);
        }
    }

    /// <summary>Also the folders above it that become empty.</summary>
    public void RemoveIfEmpty(string folder)
    {
        foreach (var each in Above(folder).Prepend(folder).SkipLast(1))
        {
            // .NET would remove a link, however much lies behind it.
            if (new DirectoryInfo(each).LinkTarget is not null || !TryRemove(() => Directory.Delete(each)))
            {
                return;
            }
        }
    }

    private static bool TryRemove(Action remove)
    {
        try
        {
            remove();
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The path without links, as far as it exists.</summary>
    private static string RealPathOf(string path, int links = 0)
    {
        const int MaxLinks = 40;
        if (Path.GetDirectoryName(path) is not { } parent || links > MaxLinks)
        {
            return path;
        }

        var realParent = RealPathOf(parent, links);
        var real = Path.Combine(realParent, Path.GetFileName(path));
        return new FileInfo(real).LinkTarget is { } target
            ? RealPathOf(Path.GetFullPath(target, realParent), links + 1)
            : real;
    }

    private bool IsAbandoned(string unfinished) =>
        new FileInfo(unfinished) is { Exists: true } file && time.GetUtcNow() - file.LastWriteTimeUtc > AbandonedAfter;

    private void RequireMarker()
    {
        var marker = Path.Combine(Root, Marker);
        try
        {
            File.GetAttributes(marker);
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new ObjectStoreException(
                StoreCause.Bucket,
                $"there is no file {marker}. Mount the bucket's file system. If that is mounted and the bucket is new, create the folder and that empty file"
            );
        }
    }

    private void RequireApart()
    {
        if (_isApart)
        {
            return;
        }

        var bucket = RealPathOf(Root) + Path.DirectorySeparatorChar;
        var data = RealPathOf(Path.GetFullPath(dataDir)) + Path.DirectorySeparatorChar;
        if (bucket.StartsWith(data, StringComparison.Ordinal) || data.StartsWith(bucket, StringComparison.Ordinal))
        {
            throw new ObjectStoreException(
                StoreCause.Bucket,
                $"the bucket and the data folder {data} lie one inside the other, and would be lost together"
            );
        }

        _isApart = true;
    }
}
