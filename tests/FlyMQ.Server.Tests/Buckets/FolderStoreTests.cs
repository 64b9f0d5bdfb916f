using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Buckets;
using FlyMQ.TestKit.Disks;
using FlyMQ.Tiering;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Server.Tests.Buckets;

public sealed class FolderStoreTests : IDisposable
{
    private static readonly byte[] Content = [1, 2, 3];

    private readonly TempFolder _temp = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly Disk _disk = new();
    private readonly FolderStore _store;

    public FolderStoreTests()
    {
        Directory.CreateDirectory(Root);
        File.WriteAllBytes(Marker, []);
        _store = new FolderStore(new(StoreKind.Folder, Root, ""), Data, _disk, _time) { PageSize = 2 };
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private string Root => Path.Combine(_temp.Path, "my bucket");

    private string Data => Path.Combine(_temp.Path, "data");

    private string Marker => Path.Combine(Root, BucketFolder.Marker);

    private List<string> Entries =>
        [
            .. Directory
                .GetFileSystemEntries(Root, "*", SearchOption.AllDirectories)
                .Where(path => path != Marker)
                .Select(path => Path.GetRelativePath(Root, path))
                .Order(StringComparer.Ordinal),
        ];

    public void Dispose()
    {
        _store.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task A_file_is_flushed_before_it_gets_its_name_and_all_its_folders_afterwards()
    {
        await _store.PutAsync("a/b/c", Content, Ending);

        Assert.Equal(["flush", "rename c", "sync b", "sync a", "sync my bucket"], _disk.Calls);
        Assert.Equal(["a", "a/b", "a/b/c"], Entries);
    }

    [Theory, InlineData("flip"), InlineData("full")]
    public async Task A_write_that_fails_or_has_other_bytes_leaves_nothing(string fault)
    {
        await _store.PutAsync("source", Content, Ending);
        _disk.Flips = fault == "flip";
        _disk.BeforeFlush = fault == "full" ? () => throw new StorageFullException("No room.") : null;

        await Assert.ThrowsAsync<ObjectStoreException>(() => _store.PutAsync("a/b/c", Content, Ending));
        await Assert.ThrowsAsync<ObjectStoreException>(() => _store.CopyAsync("source", "a/copy", Ending));

        Assert.Equal(["source"], Entries);
    }

    [Fact]
    public async Task A_mount_point_without_its_file_system_is_no_empty_bucket()
    {
        _disk.BeforeFlush = () => File.Delete(Marker);
        Func<Task>[] calls =
        [
            () => _store.PutAsync("meanwhile", Content, Ending),
            () => _store.PutAsync("a/b", Content, Ending),
            () => _store.GetAsync("a/b", 0, new byte[1], Ending),
            () => _store.ListAsync("a/", after: null, Ending),
            () => _store.CopyAsync("a/b", "a/c", Ending),
            () => _store.DeleteAsync("a/b", Ending),
        ];

        foreach (var call in calls)
        {
            Assert.Equal(ObjectFault.Refused, (await Assert.ThrowsAsync<ObjectStoreException>(call)).Fault);
        }

        Assert.Equal(["meanwhile"], Entries);
    }

    [Fact]
    public async Task Config_check_names_a_missing_marker_and_a_bucket_in_the_data_folder()
    {
        Dictionary<string, string> settings = new() { ["tiering.url"] = $"file://{Root.Replace(" ", "%20")}" };
        Directory.CreateSymbolicLink(Data, _temp.Path);

        Assert.Equal($"The configuration is good, and the bucket {Root} works.\n", await ConfigCheck.OfAsync(settings));
        ConfigCheck.Names(await ConfigCheck.OfAsync(settings, ("data_dir", Data)), "tiering.url", "inside the other");
        File.Delete(Marker);
        ConfigCheck.Names(await ConfigCheck.OfAsync(settings), "tiering.url", $"there is no file {Marker}");
        Assert.Empty(Entries);
    }

    [Fact]
    public async Task Pages_have_the_keys_in_order_from_any_key_on()
    {
        string[] keys = ["a-", "a.b/c", "a/0", "a/1/x", "a/1/y", "a/1/z/z", "a/10", "a/2", "a/3", "a/4", "a0", "b/c/d"];
        foreach (var path in keys.Concat(["a/.hidden", "lost+found/x", ".snapshot/a/0"]))
        {
            Plant(path, _time.GetUtcNow());
        }

        Array.ForEach(["a/00", "a/01", "a/02", "a/03"], empty => Directory.CreateDirectory(Path.Combine(Root, empty)));
        var places = keys.SelectMany(key => Enumerable.Range(0, key.Length + 1).Select(length => key[..length]));

        foreach (
            var (prefix, after) in places
                .Distinct()
                .SelectMany(place => new[] { ("", place), ("a/", place), (place, "") })
        )
        {
            var page = await _store.ListAsync(prefix, after, Ending);
            var wanted = keys.Where(key =>
                    key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, after) > 0
                )
                .ToList();
            Assert.Equal(wanted.Take(2), page.Objects.Select(found => found.Key));
            Assert.Equal(wanted.Count > 2, page.HasMore);
        }
    }

    [Fact]
    public async Task What_a_crash_has_left_goes_with_the_first_change_after_a_listing()
    {
        var written = new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.Zero);
        Plant("a/old/.unfinished-1", _time.GetUtcNow().AddHours(-2));
        Plant("a/young/.unfinished-2", _time.GetUtcNow());
        Plant("b/c/object", written);
        Directory.CreateDirectory(Path.Combine(Root, "c/d/empty"));
        var before = Entries;

        Assert.Equal([new("b/c/object", 3, written)], (await _store.ListAsync("", after: null, Ending)).Objects);
        Assert.Equal(before, Entries);
        await _store.DeleteAsync("b/c/object", Ending);

        Assert.Equal(["a", "a/young", "a/young/.unfinished-2"], Entries);
    }

    [Fact]
    public async Task A_deletion_spares_a_link_to_a_folder_with_other_objects()
    {
        Directory.CreateSymbolicLink(Path.Combine(Root, "a"), Directory.CreateDirectory($"{Root}2").FullName);
        await _store.PutAsync("a/1", Content, Ending);
        await _store.PutAsync("a/2", Content, Ending);

        await _store.DeleteAsync("a/1", Ending);

        Assert.Equal("a/2", Assert.Single((await _store.ListAsync("", after: null, Ending)).Objects).Key);
    }

    [Fact]
    public async Task A_write_that_hangs_is_given_up_and_never_gets_its_name()
    {
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var goesOn = new TaskCompletionSource();
        _disk.BeforeFlush = () =>
        {
            hangs.SetResult();
            goesOn.Task.Wait(Ending);
        };
        var put = _store.PutAsync("a/b", Content, Ending);
        await hangs.Task;

        _time.Advance(StoreCalls.Timeout);

        Assert.Equal(ObjectFault.Unreachable, (await Assert.ThrowsAsync<ObjectStoreException>(() => put)).Fault);
        goesOn.SetResult();
        await TieredNode.UntilAsync(() => !Directory.Exists(Path.Combine(Root, "a")), "the end of the write");
    }

    [Theory]
    [InlineData("file:///mnt/my%20bucket", "file:///mnt/my bucket/", "")]
    [InlineData("file:///mnt/b", "file:///mnt/b/cluster", "cluster/")]
    [InlineData("file:///mnt/b", "file:///mnt/b2", null)]
    [InlineData("file:///mnt/b", "file:///mnt", null)]
    [InlineData("file:///mnt/b", "file:///mnt/b/%2E%2E/c", null)]
    [InlineData("s3://records/flymq", "s3://records/other/cluster/", "other/cluster/")]
    [InlineData("s3://records/flymq", "file:///records/flymq", null)]
    public void A_source_has_to_lie_within_the_bucket(string bucket, string source, string? keys)
    {
        var address = BucketAddress.ParseOrNull(bucket)!;

        Assert.Equal(bucket, address.ToString());
        Assert.Equal(keys, BucketAddress.ParseOrNull(source) is { } other ? address.KeysAtOrNull(other) : null);
    }

    private void Plant(string key, DateTimeOffset writtenAt)
    {
        var path = Path.Combine(Root, key);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, Content);
        File.SetLastWriteTimeUtc(path, writtenAt.UtcDateTime);
    }

    private sealed class Disk : ForwardedFiles
    {
        public ConcurrentQueue<string> Calls { get; } = new();

        public bool Flips { get; set; }

        public Action? BeforeFlush { get; set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            new Watched(base.Open(path, mode, hint), this);

        public override void Rename(string from, string to)
        {
            Calls.Enqueue($"rename {Path.GetFileName(to)}");
            base.Rename(from, to);
        }

        public override void SyncFolder(string path)
        {
            Calls.Enqueue($"sync {Path.GetFileName(path)}");
            base.SyncFolder(path);
        }

        private sealed class Watched(IFile file, Disk disk) : ForwardedFile(file)
        {
            public override void Write(ReadOnlySpan<byte> source, long position) =>
                base.Write(disk.Flips ? [(byte)(source[0] ^ 1), .. source[1..]] : source, position);

            public override void Flush()
            {
                disk.BeforeFlush?.Invoke();
                disk.Calls.Enqueue("flush");
                base.Flush();
            }
        }
    }
}
