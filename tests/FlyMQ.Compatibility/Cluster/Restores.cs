using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>The steps of "Back up and restore" in docs/cluster.md, and the one that it warns of.</summary>
[Trait("long", "cluster")]
public sealed class Restores
{
    private const string Topic = "orders";
    private const string OldCopy = "is an old copy";

    [Fact]
    public async Task A_node_that_starts_from_an_old_copy_of_its_folder_erases_nothing()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Topic, partitions: 1);
        var placed = (await cluster.UntilInSyncAsync(Topic))[0].Replicas;
        var (first, others) = (cluster[placed[0]], placed[1..].Select(id => cluster[id]).ToList());
        await SendAsync(cluster, "before");
        Assert.Equal(0, await first.StopAsync());
        var backup = Path.Combine(first.Folder, "backup");
        Copy(first.DataFolder, backup);
        await first.StartAgainAsync();
        await cluster.UntilInSyncAsync(Topic);
        await SendAsync(cluster, "after");
        await Task.WhenAll(cluster.Nodes.Select(node => node.KillAsync()));
        Copy(backup, first.DataFolder);

        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAgainAsync()));

        await cluster.UntilAsync("the node leads again", Topic, p =>
            p.Leader == placed[0] && p.InSyncReplicas.Length == 3
        );
        Assert.Equal(["before", "after"], await ReadAsync(cluster, 2));
        Assert.Contains(OldCopy, await File.ReadAllTextAsync(first.LogFile), StringComparison.Ordinal);
        Assert.All(others, node =>
            Assert.DoesNotContain(OldCopy, File.ReadAllText(node.LogFile), StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Backups_that_were_taken_node_by_node_are_restored_with_the_records_of_the_last()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Topic, partitions: 1);
        foreach (var id in (int[])[1, 2, 3])
        {
            await SendAsync(cluster, $"before {id}");
            Assert.Equal(0, await cluster[id].StopAsync());
            Copy(cluster[id].DataFolder, Path.Combine(cluster[id].Folder, "backup"));
            await cluster[id].StartAgainAsync();
            await cluster.UntilInSyncAsync(Topic);
        }

        await Task.WhenAll(cluster.Nodes.Select(node => node.KillAsync()));
        cluster.Nodes.ToList().ForEach(node => Copy(Path.Combine(node.Folder, "backup"), node.DataFolder));
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAgainAsync()));

        await cluster.UntilInSyncAsync(Topic);
        await SendAsync(cluster, "restored");
        Assert.Equal(["before 1", "before 2", "before 3", "restored"], await ReadAsync(cluster, 4));
    }

    [Fact]
    public async Task A_backup_is_restored_beside_its_original_and_in_its_place()
    {
        await using var original = await ClusterProcesses.StartAsync();
        await original.CreateTopicAsync(Topic, partitions: 1);
        await SendAsync(original, "saved");
        await Task.WhenAll(original.Nodes.Select(node => node.StopAsync()));
        await using var copy = original.Beside();
        foreach (var (node, twin) in original.Nodes.Zip(copy.Nodes))
        {
            Copy(node.DataFolder, Path.Combine(node.Folder, "backup"));
            Copy(node.DataFolder, twin.DataFolder);
        }

        // The copy lacks node 3, and the original node 1, whose id is free to take.
        await Task.WhenAll(original.Nodes.Select(node => node.StartAgainAsync()));
        await original.UntilInSyncAsync(Topic);
        Assert.Equal(0, await original[1].StopAsync());
        await Task.WhenAll(copy[1].StartAgainAsync(), copy[2].StartAgainAsync());
        await copy.UntilAsync("node 3 is out", Topic, p => p.Leader is 1 or 2 && !p.InSyncReplicas.Contains(3));
        await SendAsync(copy, "in the copy");
        await SendAsync(original, "in the original");
        await Task.WhenAll(original[1].StartAgainAsync(), copy[3].StartAgainAsync());

        await Task.WhenAll(original.UntilInSyncAsync(Topic), copy.UntilInSyncAsync(Topic));
        Assert.Equal(["saved", "in the copy"], await ReadAsync(copy, 2));
        Assert.Equal(["saved", "in the original"], await ReadAsync(original, 2));
        var addresses = original.Nodes.Select(node => $"127.0.0.1:{node.Port + 1}");
        Assert.All(copy.Nodes, node => Assert.DoesNotContain(addresses, File.ReadAllText(node.LogFile).Contains));

        await Task.WhenAll(original.Nodes.Concat(copy.Nodes).Select(node => node.StopAsync()));
        original.Nodes.ToList().ForEach(node => Copy(Path.Combine(node.Folder, "backup"), node.DataFolder));
        await Task.WhenAll(original.Nodes.Select(node => node.StartAgainAsync()));
        await original.UntilInSyncAsync(Topic);
        await SendAsync(original, "restored");
        Assert.Equal(["saved", "restored"], await ReadAsync(original, 2));
        Assert.All(original.Nodes, node =>
            Assert.DoesNotContain(OldCopy, File.ReadAllText(node.LogFile), StringComparison.Ordinal)
        );
    }

    private static async Task SendAsync(ClusterProcesses cluster, string value)
    {
        await using var client = new ConfluentClient(cluster.Bootstrap);
        await using var producer = await client.OpenProducerAsync(new ProducerSettings { Idempotent = true });
        await producer.SendAsync(Topic, [TestRecord.Of("key", value)]);
    }

    private static async Task<IEnumerable<string?>> ReadAsync(ClusterProcesses cluster, int count)
    {
        await using var client = new ConfluentClient(cluster.Bootstrap);
        return (await client.ReadAsync(Topic, count, ClientScenarios.ReadLimit)).Select(record => record.ValueText);
    }

    private static void Copy(string from, string to)
    {
        if (Directory.Exists(to))
        {
            Directory.Delete(to, recursive: true);
        }

        Directory.CreateDirectory(to);
        foreach (var entry in new DirectoryInfo(from).EnumerateFileSystemInfos())
        {
            Action<string, string> copy = entry is DirectoryInfo ? Copy : File.Copy;
            copy(entry.FullName, Path.Combine(to, entry.Name));
        }
    }
}
