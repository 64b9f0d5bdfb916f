using FlyMQ.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Storage.Tests;

namespace FlyMQ.Server.Tests.Running;

public sealed class StartCountFileTests
{
    [Fact]
    public void A_start_registers_only_the_count_that_is_on_disk()
    {
        using var folder = new TempFolder();
        var id = Guid.NewGuid();
        StartCountFile Open(IFiles files) => new(files, folder.Path, id);

        var first = FolderStarts.Of(id, Open(OsFiles.Instance).Count(default));
        var onFullDisk = FolderStarts.Of(id, Open(new FullDisk()).Count(first));
        var found = Open(OsFiles.Instance).Starts;
        var next = FolderStarts.Of(id, Open(OsFiles.Instance).Count(onFullDisk));

        Assert.Equal([1, 1, 1, 2], [first.Count, onFullDisk.Count, found.Count, next.Count]);
    }

    private sealed class FullDisk : ForwardedFiles
    {
        public override void Rename(string from, string to) => throw new StorageFullException("The disk is full.");
    }
}
