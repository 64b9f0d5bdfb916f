using System.Diagnostics;
using System.Globalization;

namespace FlyMQ.Verification.Running;

/// <summary>
/// A file system in memory that the load can fill. It is mounted in a mount namespace that only the broker enters, and it is gone with the process that keeps it,
/// whatever happens.
/// </summary>
internal sealed class SmallDisk
{
    // "cat" ends with this process, whose pipe it reads.
    private const string Mount = "mount -t tmpfs -o size=\"$1\" flymq-verify \"$0\" && echo mounted && exec cat";

    // Only a file system on a block device can be frozen. The keeper freezes what it has mounted itself, and thaws it when its input ends.
    private const string MountImage = """
        trap '' PIPE
        mount -t tmpfs flymq-verify "$0" && truncate -s "$1" "$0/image" && mkfs.ext4 -q -b 4096 -i 8192 -m 0 -J size=4 "$0/image" \
            && mount -o loop "$0/image" "$0" && mount -t tmpfs flymq-verify /dev/shm && echo mounted || exit
        while read -r order; do fsfreeze "$order" "$0"; echo $?; done
        fsfreeze --unfreeze "$0" 2> /dev/null
        """;

    private readonly Process _keeper;
    private readonly string _folder;
    private bool _isFrozen;

    private SmallDisk(Process keeper, string folder)
    {
        _keeper = keeper;
        _folder = folder;
    }

    /// <summary>The arguments before the broker's command line. They enter the mount namespace of the small disk.</summary>
    public IEnumerable<string> Enter => ["nsenter", "-t", _keeper.Id.ToString(CultureInfo.InvariantCulture), "-m"];

    /// <summary>The folder as this process can see it.</summary>
    public string Seen => $"/proc/{_keeper.Id}/root{_folder}";

    private string Ballast => Path.Combine(Seen, "ballast");

    /// <summary>Null where this user may not mount.</summary>
    /// <param name="canHang">It is ext4 on a loop device. Its namespace has a /dev/shm of its own, where libfaketime leaves files.</param>
    public static async Task<SmallDisk?> MountAsync(string folder, int megabytes, bool canHang = false)
    {
        Directory.CreateDirectory(folder);
        // In a session of its own, for a Ctrl-C of the terminal's would end it before the broker.
        string[] arguments = ["unshare", "-m", "sh", "-c", canHang ? MountImage : Mount, folder, $"{megabytes}m"];
        var keeper = Process.Start(new ProcessStartInfo("setsid", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        return await keeper.StandardOutput.ReadLineAsync() == "mounted" ? new SmallDisk(keeper, folder) : null;
    }

    /// <summary>Takes all the room there is.</summary>
    public void Fill()
    {
        using var ballast = new FileStream(Ballast, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        var zeros = new byte[1 << 20];
        try
        {
            while (true)
            {
                ballast.Write(zeros);
            }
        }
        catch (IOException)
        {
            // Full.
        }
    }

    public void MakeRoom() => File.Delete(Ballast);

    /// <summary>Every write waits until the disk is thawed. A process that waits so cannot be killed.</summary>
    public Task FreezeAsync() => SetFrozenAsync(true);

    public Task ThawAsync() => SetFrozenAsync(false);

    private async Task SetFrozenAsync(bool isFrozen)
    {
        if (_isFrozen == isFrozen)
        {
            return;
        }

        await _keeper.StandardInput.WriteLineAsync(isFrozen ? "--freeze" : "--unfreeze");
        _isFrozen = await _keeper.StandardOutput.ReadLineAsync() == "0" ? isFrozen : throw new IOException($"fsfreeze failed on {_folder}");
    }

    /// <summary>Unmounts it.</summary>
    /// <param name="keep">Whether its files are copied to the folder that it was mounted on.</param>
    public async Task DisposeAsync(bool keep)
    {
        if (keep)
        {
            await Process.RunAsync("cp", ["-a", $"{Seen}/.", _folder]);
        }

        _keeper.StandardInput.Close();
        await _keeper.WaitForExitAsync();
        _keeper.Dispose();
    }
}
