using FlyMQ.Base.Files;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>A character counts as two bytes against the limits, and may take three in an image.</summary>
public sealed class LargeImageTests : IDisposable
{
    private static readonly string Text = new('€', 10_900);

    // The simulated disk is too slow for files of this size.
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public Task New_nodes_copy_an_image_of_several_pieces_although_one_is_lost() =>
        CopyAsync(configs: 270, rules: 0, leastBytes: 8 << 20);

    [Fact]
    [Trait("long", "schemas")]
    public Task New_nodes_copy_an_image_that_is_larger_than_a_frame() =>
        CopyAsync(configs: 3000, rules: 1500, leastBytes: 132 << 20);

    private async Task CopyAsync(int configs, int rules, int leastBytes)
    {
        var isAlone = true;
        await using var cluster = new TestCluster(options =>
            options with
            {
                Voters = isAlone ? options.Voters.Clear() : options.Voters,
                Files = OsFiles.Instance,
                Folder = Path.Combine(_folder.Path, $"{options.NodeId}"),
                SnapshotEveryBytes = 1 << 30,
                Address = options.Listen,
            }
        );
        await cluster.StartAsync(1);
        var levels = ClusterFeatures.Levels.SetItem(MetadataVersions.Feature, MetadataVersions.Latest);
        MetadataCommand[] commands =
        [
            new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), levels),
            .. Enumerable
                .Range(0, configs)
                .Chunk(30)
                .Select(some => new AlterConfigs(Guid.NewGuid(), [.. some.Select(i => Set($"{i}", Text).Changes[0])])),
            .. Enumerable
                .Range(0, rules)
                .Chunk(30)
                .Select(some => new CreateAcls(Guid.NewGuid(), [.. some.Select(RuleOf)])),
        ];
        foreach (var command in commands)
        {
            Assert.True((await cluster[1].ProposeAsync(command)).IsOk);
        }

        var filled = cluster[1].Image;
        Assert.InRange(ImageCodec.Encode(filled).Length, leastBytes, int.MaxValue);
        await cluster.StopAsync(1);
        isAlone = false;
        var messages = 0;
        cluster.Network.Rule = message =>
            message is { Api: NodeApi.CopyImage, From: 4 } && Interlocked.Increment(ref messages) == 2
                ? MemoryNetwork.Fate.LoseAnswer
                : MemoryNetwork.Fate.Deliver;

        await cluster.FormAsync();
        await cluster.StartAsync(4);
        await cluster.BarrierAsync(2, 3, 4);

        foreach (var copy in (ClusterImage[])[cluster[2].Image, cluster[3].Image, cluster[4].Image])
        {
            Assert.Equal(KeysOf(filled), KeysOf(copy));
            Assert.True(copy.Configs.Values.All(values => values["key"] == Text));
            Assert.True(filled.Acls.SequenceEqual(copy.Acls));
        }
    }

    private static AclRule RuleOf(int number) =>
        new(
            AclResourceType.Group,
            $"{number}{Text}",
            AclPatternType.Literal,
            "User:a",
            "*",
            AclOperation.Read,
            AclPermission.Allow
        );
}
