using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication.Cluster;

namespace FlyMQ.Broker.Tests.Auditing;

/// <summary>Two nodes propose commands about node 3, and see the same images.</summary>
public sealed class MembershipAuditTests
{
    private readonly HeldTrail[] _trails = [new(), new()];
    private readonly MembershipAudit[] _nodes;
    private ClusterImage _image = ClusterImage.Empty;

    public MembershipAuditTests()
    {
        _nodes = [.. _trails.Select((trail, id) => new MembershipAudit(id, new NoPeers(), trail, TimeProvider.System))];
        Commit(Propose(0, Registration()));
        Commit(Propose(0, State(fenced: false)));
    }

    [Fact]
    public void Of_two_controllers_that_fence_a_node_the_one_whose_command_did_it_records_it()
    {
        var (late, early) = (Propose(0, State(fenced: true)), Propose(1, State(fenced: true)));
        Commit(early);
        Commit(late);
        Commit(Propose(1, Registration()));
        Assert.Equal(["cluster.join Broker:3 Unfence"], EventsOf(0));
        Assert.Equal(["cluster.leave Broker:3 Fence"], EventsOf(1));
    }

    [Fact]
    public void A_node_that_is_back_before_it_was_fenced_has_left_once()
    {
        var overtaken = Propose(0, State(fenced: true));
        Commit(Propose(1, Registration()));
        Commit(overtaken);
        Commit(Propose(0, State(fenced: false)));
        Assert.Equal(["cluster.join Broker:3 Unfence", "cluster.join Broker:3 Unfence"], EventsOf(0));
        Assert.Equal(["cluster.leave Broker:3 Fence"], EventsOf(1));
    }

    private static RegisterBroker Registration() => new(Guid.NewGuid(), 3, Guid.NewGuid(), [], null, StartFenced: true);

    private ChangeBrokerState State(bool fenced) =>
        new(Guid.NewGuid(), 3, _image.Brokers[3].Epoch, fenced, InControlledShutdown: false);

    private MetadataCommand Propose(int node, MetadataCommand command)
    {
        _nodes[node].Expect(command);
        return command;
    }

    private void Commit(MetadataCommand command)
    {
        _image = MetadataStateMachine.Apply(_image, command).Image;
        Array.ForEach(_nodes, node => node.Look(_image));
    }

    private IEnumerable<string> EventsOf(int node) =>
        _trails[node].Events.Select(e => $"{e.Type} {e.Resource} {e.Action}");

    private sealed class NoPeers : INodeNetwork
    {
        public ImmutableArray<int> Peers => [];

        public INodeConnection Connect(int nodeId) => throw new NotSupportedException();

        public IMultiplexedConnection Multiplex(int nodeId) => throw new NotSupportedException();

        public void Serve(NodeApi api, NodeHandler handler) { }
    }
}
