using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Replication.Local;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Server.Tests.Running;

public sealed class GenerationFileTests
{
    [Fact]
    public void A_start_registers_only_the_count_that_is_on_disk()
    {
        using var folder = new TempFolder();
        var id = Guid.NewGuid();
        GenerationFile Open(IFiles files) => new(files, folder.Path, id);

        var first = FolderGeneration.Of(id, Open(OsFiles.Instance).CountStart(default));
        var onFullDisk = FolderGeneration.Of(id, Open(new FullDisk()).CountStart(first));
        var found = Open(OsFiles.Instance).Found;
        var next = FolderGeneration.Of(id, Open(OsFiles.Instance).CountStart(onFullDisk));

        Assert.Equal([1, 1, 1, 2], [first.Count, onFullDisk.Count, found.Count, next.Count]);
    }

    [Fact]
    public void A_running_node_goes_on_from_the_generation_of_its_start()
    {
        using var folder = new TempFolder();
        var id = Guid.NewGuid();
        var file = new GenerationFile(OsFiles.Instance, folder.Path, id);
        file.CountStart(new FolderGeneration(id, 7));

        Assert.Equal([new(id, 9), new(id, 10)], (FolderGeneration[])[file.Advance(), file.Advance()]);
        Assert.Equal(new FolderGeneration(id, 10), new GenerationFile(OsFiles.Instance, folder.Path, id).Found);
    }

    private sealed class FullDisk : ForwardedFiles
    {
        public override void Rename(string from, string to) => throw new StorageFullException("The disk is full.");
    }
}
