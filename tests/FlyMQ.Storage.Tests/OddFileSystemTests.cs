using System.Runtime.InteropServices;
using FlyMQ.Base.Files;
using FlyMQ.Base.Linux;

namespace FlyMQ.Storage.Tests;

public sealed class OddFileSystemTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-odd-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Blocks_count_in_fragments_as_on_virtiofs()
    {
        // Linux's struct statfs: f_bsize, f_blocks, f_bfree, f_bavail and f_frsize.
        var words = new ulong[32];
        (words[1], words[2], words[3], words[4], words[9]) = (1 << 20, 1000, 600, 500, 4096);
        var found = MemoryMarshal.Read<LibC.FileSystem>(MemoryMarshal.AsBytes(words.AsSpan()));
        Assert.Equal(new DiskSpace(4_096_000, 2_048_000), LinuxFiles.SpaceOf(found));
    }

    // A write that is not aligned gets the same EINVAL as any direct write on a file system that has none.
    [Theory, InlineData(false), InlineData(true)]
    public void A_direct_write_that_is_refused_goes_through_the_page_cache(bool gathers)
    {
        var path = Path.Combine(_folder, "journal");
        using (var file = OsFiles.Instance.Open(path, FileOpenMode.CreateNew, FileAccessHint.DirectDataSync))
        {
            if (gathers)
            {
                file.Write([new byte[] { 1 }, new byte[] { 2, 3 }], 1);
            }
            else
            {
                file.Write(new byte[] { 1, 2, 3 }, 1);
            }
        }

        Assert.Equal([0, 1, 2, 3], File.ReadAllBytes(path));
    }
}
