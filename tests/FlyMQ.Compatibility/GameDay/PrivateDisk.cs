using System.Diagnostics;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.GameDay;

/// <summary>
/// A small file system in memory that outlives restarts of a broker. It is mounted in a namespace of its own, which a process holds until its input ends. So nothing of it is left on the
/// machine whatever happens, and the machine's own disk makes no alert fire.
/// </summary>
internal sealed class PrivateDisk : IAsyncDisposable
{
    public const int Megabytes = 200;
    private readonly Process _holder;

    private PrivateDisk(string options)
    {
        _holder = Process.Start(new ProcessStartInfo(Programs.Require("unshare"), ["-m", "sh", "-c", $"mount -t tmpfs -o size={Megabytes}m{options} flymq-test \"$0\" && echo mounted && exec cat", Folder])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
    }

    /// <summary>The disk as the broker sees it.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("flymq-disk-").FullName;

    /// <summary>The disk as the test sees it.</summary>
    public string FromOutside => $"/proc/{_holder.Id}/root{Folder}";

    /// <summary>The beginning of the command line of a program that is to see the disk.</summary>
    public IReadOnlyList<string> Enter => [Programs.Require("nsenter"), "-m", "-t", $"{_holder.Id}"];

    public static async Task<PrivateDisk> MountAsync(int? inodes = null)
    {
        var disk = new PrivateDisk(inodes is null ? "" : $",nr_inodes={inodes}");
        if (await disk._holder.StandardOutput.ReadLineAsync() is null)
        {
            await disk.DisposeAsync();
            Assert.Skip("This user may not mount in a namespace of its own.");
        }

        return disk;
    }

    public async ValueTask DisposeAsync()
    {
        _holder.StandardInput.Close();
        await _holder.WaitForExitAsync();
        _holder.Dispose();
        Directory.Delete(Folder);
    }
}
