using System.Collections.Immutable;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;

namespace FlyMQ.Server.Tests.Running;

public sealed class FolderIdentityTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_folder_knows_its_node_and_refuses_another()
    {
        var image = await FoundAsync(node: 3);
        Check(3).Require(image);
        // When the metadata is gone, the same cluster is founded again.
        Assert.Equal(image.ClusterId, (await FoundAsync(node: 3)).ClusterId);
        Assert.Contains("belongs to node 3 (meta.properties), and node.id is 4", Refusal(() => Check(4)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_refuses_the_metadata_of_another_cluster()
    {
        await FoundAsync(node: 3);
        var other = await ImageAsync(node: 3);
        Assert.Contains($"to cluster {other.ClusterIdText}", Refusal(() => Check(3).Require(other)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_of_an_earlier_version_is_known_by_the_broker_in_its_metadata()
    {
        var image = await ImageAsync(node: 3);
        Assert.Contains("belongs to node 3, and node.id is 4", Refusal(() => Check(4).Require(image)), StringComparison.Ordinal);
        Check(3).Require(image);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Topics_without_metadata_are_refused_and_left_as_they_are(bool emptyFolder)
    {
        Directory.CreateDirectory(Path.Combine(_folder.Path, "topics", "orders-0"));
        if (emptyFolder)
        {
            Directory.CreateDirectory(Path.Combine(_folder.Path, "metadata", "log"));
        }

        Assert.Contains($"{Path.Combine(_folder.Path, "metadata")} is missing or empty", Refusal(() => Check(3)), StringComparison.Ordinal);
        Assert.True(Directory.Exists(Path.Combine(_folder.Path, "topics", "orders-0")));
    }

    [Theory, InlineData(ErrorCode.RequestTimedOut), InlineData(ErrorCode.KafkaStorageError)]
    public async Task A_start_whose_cluster_is_not_founded_is_refused_and_the_next_one_founds_it(ErrorCode error)
    {
        var refused = new InMemoryMetadataQuorum { Refusal = new CommandResult(error, "The log took nothing.") };
        var refusal = await Assert.ThrowsAsync<StartException>(() => Check(3).FoundAsync(refused, TestContext.Current.CancellationToken));
        Assert.Contains("The cluster's id and features cannot be written", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("The log took nothing.", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder.Path));
        Check(3).Require(await FoundAsync(node: 3));
    }

    [Fact]
    public async Task A_cluster_that_exists_starts_on_a_full_disk_and_not_when_its_metadata_log_does_not_answer()
    {
        var quorum = await QuorumAsync(node: 3);
        quorum.Refusal = new CommandResult(ErrorCode.RequestTimedOut, "The log took nothing.");
        await Assert.ThrowsAsync<StartException>(() => Check(3).FoundAsync(quorum, TestContext.Current.CancellationToken));
        quorum.Refusal = new CommandResult(ErrorCode.KafkaStorageError, "The disk is full.");
        await Check(3).FoundAsync(quorum, TestContext.Current.CancellationToken);
        Assert.Contains($"cluster.id={quorum.Image.ClusterIdText}\n", await File.ReadAllTextAsync(MetaProperties, TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_id_of_zeros_counts_as_none_and_is_replaced()
    {
        await File.WriteAllTextAsync(MetaProperties, "version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAA\nnode.id=3\n", TestContext.Current.CancellationToken);
        Directory.CreateDirectory(Path.Combine(_folder.Path, "topics", "orders-0"));
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Path.Combine(_folder.Path, "metadata", "log")).FullName, "state"), "", TestContext.Current.CancellationToken);
        // The broker went on without an id: it registered, and made topics.
        var quorum = new InMemoryMetadataQuorum(3);
        await RegisterAsync(quorum, node: 3);
        Check(3).Require(quorum.Image);
        await Check(3).FoundAsync(quorum, TestContext.Current.CancellationToken);
        Assert.NotEqual(Guid.Empty, quorum.Image.ClusterId);
        Check(3).Require(quorum.Image);
        Assert.Contains($"cluster.id={quorum.Image.ClusterIdText}\n", await File.ReadAllTextAsync(MetaProperties, TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    private string MetaProperties => Path.Combine(_folder.Path, FolderIdentity.FileName);

    private static string Refusal(Action start) => Assert.Throws<StartException>(start).Message;

    private static async Task<ClusterImage> ImageAsync(int node) => (await QuorumAsync(node)).Image;

    private static async Task<InMemoryMetadataQuorum> QuorumAsync(int node)
    {
        var quorum = new InMemoryMetadataQuorum(node);
        await quorum.ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal)));
        await RegisterAsync(quorum, node);
        return quorum;
    }

    private static async Task RegisterAsync(InMemoryMetadataQuorum quorum, int node) =>
        await quorum.ProposeAsync(new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], null, StartFenced: false));

    private FolderIdentity Check(int node) => FolderIdentity.Check(OsFiles.Instance, _folder.Path, node);

    /// <summary>The first start of a node whose metadata is empty.</summary>
    private async Task<ClusterImage> FoundAsync(int node)
    {
        var quorum = new InMemoryMetadataQuorum(node);
        await Check(node).FoundAsync(quorum, TestContext.Current.CancellationToken);
        await RegisterAsync(quorum, node);
        return quorum.Image;
    }
}
