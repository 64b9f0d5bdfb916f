using System.IO.Enumeration;
using FlyMQ.Tiering;

namespace FlyMQ.Hosting.Buckets;

/// <summary>
/// One page of a listing. It opens only the folders in which the page lies, holds no more names of each than a page has,
/// and asks only for the sizes and times of the page's files. It blocks.
/// </summary>
internal sealed class FolderListing(BucketFolder folder, int pageSize, CancellationToken ending)
{
    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = 0, IgnoreInaccessible = false };
    private static readonly Comparer<string> LastFirst = Comparer<string>.Create((a, b) => string.CompareOrdinal(b, a));

    public ObjectPage PageOf(string prefix, string? after)
    {
        var keys = prefix[..(prefix.LastIndexOf('/') + 1)];
        if (!keys.Split('/')[..^1].All(BucketFolder.IsOfKey) || !folder.TryReopenAbove(PathOf(keys)))
        {
            return new ObjectPage([], HasMore: false);
        }

        var objects = Walk(keys, prefix[keys.Length..], after ?? "").Take(pageSize + 1).ToList();
        return objects.Count > pageSize ? new(objects[..pageSize], HasMore: true) : new(objects, HasMore: false);
    }

    /// <summary>Null for a file that was deleted after its name was read.</summary>
    private static StoredObject? DescribeOrNull(string key, FileInfo file)
    {
        try
        {
            return new StoredObject(key, file.Length, file.LastWriteTimeUtc);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private string PathOf(string keys) => keys == "" ? folder.Root : folder.PathOf(keys.TrimEnd('/'));

    /// <param name="keys">The beginning of the keys in one folder: empty, or with a slash at its end.</param>
    /// <param name="beginning">Of the names that are wanted there.</param>
    private IEnumerable<StoredObject> Walk(string keys, string beginning, string after)
    {
        var isWithin = after.StartsWith(keys, StringComparison.Ordinal);
        if (!isWithin && string.CompareOrdinal(after, keys) > 0)
        {
            yield break;
        }

        var rest = isWithin ? after[keys.Length..] : "";
        // The folder that the last key lies in may have further keys, so its own name is wanted again.
        var (last, isLastWanted) = rest.IndexOf('/') is >= 0 and var slash
            ? (rest[..(slash + 1)], true)
            : (rest, false);
        List<string> names;
        do
        {
            names = FirstNames(PathOf(keys), beginning, last, isLastWanted);
            foreach (var name in names)
            {
                ending.ThrowIfCancellationRequested();
                if (name.EndsWith('/'))
                {
                    foreach (var inner in Walk(keys + name, "", after))
                    {
                        yield return inner;
                    }
                }
                else if (DescribeOrNull(keys + name, new FileInfo(PathOf(keys + name))) is { } stored)
                {
                    yield return stored;
                }

                (last, isLastWanted) = (name, false);
            }
        } while (names.Count > pageSize);
    }

    /// <summary>One name more than a page has, in order. A folder's name ends in a slash, which gives it the place of its keys.</summary>
    private List<string> FirstNames(string path, string beginning, string last, bool isLastWanted)
    {
        var first = new PriorityQueue<string, string>(LastFirst);
        var isEmpty = true;
        try
        {
            foreach (var name in new FileSystemEnumerable<string>(path, NameOf, Everything))
            {
                isEmpty = false;
                if (BucketFolder.IsUnfinished(name))
                {
                    folder.NoteLeftover(Path.Combine(path, name));
                }
                else if (IsWanted(name))
                {
                    first.Enqueue(name, name);
                    if (first.Count > pageSize + 1)
                    {
                        first.Dequeue();
                    }
                }
            }
        }
        catch (DirectoryNotFoundException)
        {
            // A folder exists only while it has objects.
            return [];
        }

        if (isEmpty)
        {
            folder.NoteLeftover(path);
        }

        return [.. first.UnorderedItems.Select(item => item.Element).Order(StringComparer.Ordinal)];

        static string NameOf(ref FileSystemEntry entry) => string.Concat(entry.FileName, entry.IsDirectory ? "/" : "");

        bool IsWanted(string name) =>
            name.StartsWith(beginning, StringComparison.Ordinal)
            && string.CompareOrdinal(name, last) >= (isLastWanted ? 0 : 1)
            && BucketFolder.IsOfKey(name.TrimEnd('/'));
    }
}
