namespace FlyMQ.TestKit.Disks;

/// <summary>A file or a folder. It has its content twice: as the page cache has it, and as the disk has it.</summary>
internal abstract class Inode;

internal sealed class FolderInode : Inode
{
    private readonly List<Action<SortedDictionary<string, Inode>>> _unsynced = [];

    public SortedDictionary<string, Inode> Entries { get; private set; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, Inode> Durable { get; private set; } = new(StringComparer.Ordinal);

    /// <summary>One change that the disk will have whole or not at all.</summary>
    public void Change(Action<SortedDictionary<string, Inode>> change)
    {
        change(Entries);
        _unsynced.Add(change);
    }

    public void Sync()
    {
        _unsynced.Clear();
        Durable = new SortedDictionary<string, Inode>(Entries, StringComparer.Ordinal);
    }

    /// <summary>The disk keeps any subset of the changes that were not synced, in their order.</summary>
    public void LosePower(Random random)
    {
        foreach (var change in _unsynced)
        {
            if (random.Next(2) == 0)
            {
                change(Durable);
            }
        }

        _unsynced.Clear();
        Entries = new SortedDictionary<string, Inode>(Durable, StringComparer.Ordinal);
        foreach (var entry in Entries.Values)
        {
            if (entry is FolderInode folder)
            {
                folder.LosePower(random);
            }
            else
            {
                ((FileInode)entry).LosePower(random);
            }
        }
    }
}

internal sealed class FileInode : Inode
{
    public const int Page = 4096, Sector = 512;

    /// <summary>A planted fault: the store's flushes leave this file out.</summary>
    public bool SkipsFlushes { get; init; }

    private readonly SortedSet<int> _dirty = [];
    private readonly HashSet<int> _holes = [];
    private byte[] _cache = [];
    private byte[] _disk = [];
    private int _diskLength;
    private int _flushesUnderWay;
    private int _handles;
    private int _life;

    public int Length { get; private set; }

    /// <summary>A flush of the whole disk could not write some of it. Only those who have the file open learn it.</summary>
    public bool HasLostWrites { get; set; }

    public bool IsDirty => _dirty.Count > 0 || _diskLength != Length;

    public int DiskBytes => (Length + Page - 1) / Page * Page;

    /// <summary>The room that the file takes, without its holes.</summary>
    public int AllocatedBytes => DiskBytes - (Page * _holes.Count);

    /// <summary>The room that a write would add.</summary>
    public long GrowthBy(int position, int length) => Math.Max(0, position + length - DiskBytes) + (Page * _holes.Count(page => page >= position / Page && page * Page < position + length));

    /// <summary>Makes a hole, which reaches the disk at once.</summary>
    public void Free(int position, int length)
    {
        _cache.AsSpan(position, length).Clear();
        for (var page = position / Page; page * Page < position + length; page++)
        {
            if (page * Page >= position && (page + 1) * Page <= position + length)
            {
                _holes.Add(page);
            }

            Persist(page, Page);
        }
    }

    public Span<byte> Content => _cache.AsSpan(0, Length);

    /// <param name="life">The process' that opened the file. The handles of those before are gone, and what they could not write is known to nobody.</param>
    public void Opened(int life)
    {
        if (_life != life)
        {
            (_life, _handles, HasLostWrites) = (life, 0, false);
        }

        _handles++;
    }

    public void Closed() => _handles--;

    /// <summary>The number of times that a process has the file open.</summary>
    public int HandlesIn(int life) => _life == life ? _handles : 0;

    public void Write(ReadOnlySpan<byte> source, int position)
    {
        var end = position + source.Length;
        if (end > _cache.Length)
        {
            Array.Resize(ref _cache, Math.Max(end, _cache.Length * 2));
        }

        source.CopyTo(_cache.AsSpan(position));
        Length = Math.Max(Length, end);
        for (var page = position / Page; page <= (end - 1) / Page && source.Length > 0; page++)
        {
            _dirty.Add(page);
            _holes.Remove(page);
        }
    }

    public void Truncate(int length)
    {
        if (length > _cache.Length)
        {
            Array.Resize(ref _cache, length);
        }

        _cache.AsSpan(Math.Min(length, Length)).Clear();
        for (var page = Math.Min(length, Length) / Page; page <= Math.Max(length, Length) / Page; page++)
        {
            _dirty.Add(page);
        }

        _holes.UnionWith(Enumerable.Range(DiskBytes / Page, Math.Max(0, (length - DiskBytes + Page - 1) / Page)));
        _holes.RemoveWhere(page => page * Page >= length);
        Length = length;
    }

    public void Flush()
    {
        foreach (var page in _dirty)
        {
            Persist(page, Page);
        }

        PersistLength(_dirty, Length);
        _dirty.Clear();
    }

    /// <summary>A flush promises what was written before it began. What comes meanwhile needs another one.</summary>
    public void Flush(Action meanwhile)
    {
        var (pages, length) = (_dirty.ToList(), Length);
        _dirty.Clear();
        _flushesUnderWay++;
        try
        {
            meanwhile();
        }
        catch
        {
            _dirty.UnionWith(pages);
            throw;
        }
        finally
        {
            _flushesUnderWay--;
        }

        pages.ForEach(page => Persist(page, Page));
        PersistLength(pages, Math.Min(length, Length));
    }

    /// <summary>
    /// Linux marks pages clean even if it could not write them, so the next flush does not try again. A page that the file had before may get its new bytes although the write is reported as failed.
    /// XFS does not raise the length then.
    /// </summary>
    public void FailFlush(Random random)
    {
        var written = _dirty.Where(_ => random.Next(2) == 0).ToList();
        written.ForEach(page => Persist(page, Page));
        _dirty.Clear();
        var newPagesEnd = EndOf(written.Where(page => page * Page >= _diskLength));
        _diskLength = Math.Max(_diskLength, random.Next(2) == 0 ? Length : Math.Min(Length, newPagesEnd));
    }

    /// <summary>The clean pages of a range are read from the disk again. That shows what a failed flush has lost.</summary>
    /// <param name="position">The beginning of the range.</param>
    /// <param name="length">Its length; 0 for the rest of the file.</param>
    public void DropFromCache(int position, int length)
    {
        // Linux keeps pages that it is writing.
        if (_flushesUnderWay > 0)
        {
            return;
        }

        var end = length == 0 ? DiskBytes : Math.Min(position + length, DiskBytes);
        for (var page = (position + Page - 1) / Page; page < end / Page; page++)
        {
            if (!_dirty.Contains(page))
            {
                Array.Resize(ref _disk, Math.Max(_disk.Length, DiskBytes));
                _disk.AsSpan(page * Page, Math.Min(Page, Length - (page * Page))).CopyTo(_cache.AsSpan(page * Page));
            }
        }
    }

    /// <summary>Reads clean pages from the disk. Dirty ones stay dirty, because Linux writes them only as far as the disk's own cache.</summary>
    public int ReadPastCache(Span<byte> pages, int position)
    {
        Array.Resize(ref _disk, Math.Max(_disk.Length, DiskBytes));
        var count = Math.Clamp(Length - position, 0, pages.Length);
        for (var at = 0; at < count; at += Page)
        {
            (_dirty.Contains((position + at) / Page) ? _cache : _disk).AsSpan(position + at, Math.Min(Page, count - at)).CopyTo(pages[at..]);
        }

        return count;
    }

    /// <summary>A direct write that failed: any of its pages is on the disk, whole or in part; the page cache never had it.</summary>
    public void FailDirect(ReadOnlySpan<byte> source, int position, Random random)
    {
        var before = Content.ToArray();
        Write(source, position);
        for (var at = position; at < position + source.Length; at += Sector)
        {
            if (random.Next(2) == 0)
            {
                var count = Math.Min(Sector, position + source.Length - at);
                var old = at < before.Length ? before.AsSpan(at, Math.Min(count, before.Length - at)) : [];
                _cache.AsSpan(at, count).Clear();
                old.CopyTo(_cache.AsSpan(at));
            }
        }

        Flush();
    }

    public void Damage(Random random) => Damage(random.Next(Length), random.Next(8));

    public void Damage(int position, int bit)
    {
        _cache[position] ^= (byte)(1 << bit);
        Persist(position / Page, Page);
    }

    public void LosePower(Random random)
    {
        // The length is metadata of its own: the old one, the new one, or where write-back had come to.
        var length = random.Next(3) switch
        {
            0 => _diskLength,
            1 => Length,
            _ => random.Next(Math.Min(_diskLength, Length), Math.Max(_diskLength, Length) + 1),
        };
        foreach (var page in _dirty)
        {
            switch (random.Next(3))
            {
                case 0:
                    Persist(page, Page);
                    break;
                case 1:
                    Persist(page, random.Next(Page / Sector) * Sector);
                    break;
                default:
                    break;
            }
        }

        _dirty.Clear();
        Array.Resize(ref _disk, Math.Max(_disk.Length, length));
        _disk.AsSpan(length).Clear();
        _cache = [.. _disk];
        _holes.RemoveWhere(page => page * Page >= length);
        Length = _diskLength = length;
    }

    private static int EndOf(IEnumerable<int> pages) => (pages.DefaultIfEmpty(-1).Max() + 1) * Page;

    // The length on the disk grows only with a page that is written. So a flush does not mend what a failed one has left.
    private void PersistLength(IEnumerable<int> written, int length) => _diskLength = Math.Min(length, Math.Max(_diskLength, EndOf(written)));

    private void Persist(int page, int bytes)
    {
        var start = page * Page;
        if (start + bytes > _disk.Length)
        {
            Array.Resize(ref _disk, start + Page);
        }

        var have = Math.Clamp(_cache.Length - start, 0, bytes);
        _cache.AsSpan(Math.Min(start, _cache.Length), have).CopyTo(_disk.AsSpan(start));
        _disk.AsSpan(start + have, bytes - have).Clear();
    }
}
