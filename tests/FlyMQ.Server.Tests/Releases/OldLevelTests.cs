using System.Collections.Immutable;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Running;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Tests.Releases;

public sealed class OldLevelTests
{
    private readonly InMemoryMetadataQuorum _quorum = new(1);
    private readonly LoggedLines _log = new(LogLevel.Information);

    [Theory, InlineData(33), InlineData(34)]
    public async Task An_old_level_is_raised_once_although_a_node_is_down(short level)
    {
        await FoundAsync(level);

        await RaiseAsync(new Peer(new IOException("Connection refused")));
        await RaiseAsync();

        Assert.Equal(((short)35, 2L), (MetadataVersions.Of(_quorum.Image), _quorum.CommitIndex));
        Assert.StartsWith($"metadata.version is raised from {level} to 35", Assert.Single(_log));
    }

    [Fact]
    public async Task A_new_cluster_and_one_that_can_go_back_to_the_last_release_get_no_command()
    {
        await RaiseAsync();
        await FoundAsync(35);
        await RaiseAsync();

        Assert.Equal(((short)35, 1L), (MetadataVersions.Of(_quorum.Image), _quorum.CommitIndex));
    }

    [Fact]
    public async Task The_level_stays_while_a_node_runs_that_could_not_read_it()
    {
        await FoundAsync(34);
        var old = new Peer(new NodeMismatchException("node 2 is too old") { IsPeerTooOld = true });

        var refusal = await Assert.ThrowsAsync<StartException>(() => RaiseAsync(old));

        Assert.Equal("The cluster keeps metadata.version 34: node 2 is too old.", refusal.Message);
        Assert.Equal(34, MetadataVersions.Of(_quorum.Image));
    }

    [Fact]
    public async Task A_node_that_cannot_store_the_level_does_not_start()
    {
        await FoundAsync(34);
        _quorum.Refusal = new CommandResult(ErrorCode.KafkaStorageError, "The disk is full.");

        var refusal = await Assert.ThrowsAsync<StartException>(() => RaiseAsync());

        Assert.EndsWith("cannot be raised to 35: The disk is full.", refusal.Message);
    }

    private async Task FoundAsync(short level) =>
        await _quorum.ProposeAsync(
            new InitializeCluster(
                Guid.NewGuid(),
                Guid.NewGuid(),
                ClusterFeatures.Levels.SetItem(MetadataVersions.Feature, level)
            )
        );

    private Task RaiseAsync(INodeNetwork? nodes = null) =>
        new OldLevel(_quorum, nodes, TimeProvider.System, _log).RaiseAsync(TestContext.Current.CancellationToken);

    private sealed class Peer(IOException failure) : INodeNetwork, INodeConnection
    {
        public ImmutableArray<int> Peers => [2];

        public INodeConnection Connect(int nodeId) => this;

        public IMultiplexedConnection Multiplex(int nodeId) => throw new NotSupportedException();

        public void Serve(NodeApi api, NodeHandler handler) => throw new NotSupportedException();

        public ValueTask<ReadOnlyMemory<byte>> AskAsync(
            NodeApi api,
            ReadOnlyMemory<byte> request,
            CancellationToken cancellation
        ) => throw failure;

        public void Dispose() { }
    }
}
