using System.Diagnostics;
using FlyMQ.Verification.Clusters;

namespace FlyMQ.Verification.Faults;

/// <summary>A node's data folder as it once was.</summary>
internal sealed class FolderCopy(string folder, string copy)
{
    /// <summary>A node that runs is paused meanwhile, so the copy is of one moment, like a machine's snapshot.</summary>
    public static async Task<FolderCopy> TakeAsync(ClusterUnderTest cluster, int node)
    {
        var (folder, copy) = (cluster.DataOf(node), Path.Combine(cluster[node].Folder, "copy"));
        cluster[node].Pause();
        while (!cluster[node].IsStill)
        {
            await Task.Delay(5);
        }

        await CopyAsync(folder, copy);
        cluster[node].Resume();
        return new FolderCopy(folder, copy);
    }

    /// <summary>Puts the copy in the place of the folder. The node must be down.</summary>
    public async Task RestoreAsync()
    {
        Directory.Delete(folder, recursive: true);
        await CopyAsync(copy, folder);
        Directory.Delete(copy, recursive: true);
    }

    private static async Task CopyAsync(string from, string to)
    {
        var copying = await Process.RunAsync("cp", ["-a", from, to]);
        if (copying.ExitCode != 0)
        {
            throw new IOException($"{from} was not copied to {to}");
        }
    }
}
