using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Connects the nodes 1, 2 and 3 of one process. A test decides the fate of each message.</summary>
internal sealed class MemoryNetwork
{
    private readonly ConcurrentDictionary<int, Node> _nodes = new();

    public enum Fate
    {
        Deliver,
        Drop,
        LoseAnswer,

        /// <summary>A second copy arrives a little later.</summary>
        Duplicate,

        /// <summary>It waits until the rule changes, and its sender's timeout does not run: the sender hangs.</summary>
        Hold,

        /// <summary>It is lost, and its sender learns that by its timeout, as behind a firewall.</summary>
        Swallow,
    }

    public Func<Message, Fate> Rule { get; set; } = _ => Fate.Deliver;

    /// <summary>A new process of a node, which takes the place of the last one.</summary>
    public INodeNetwork Add(int id) => _nodes[id] = new Node(this, id);

    public void Remove(int id) => _nodes.TryRemove(id, out _);

    /// <summary>Calls a node's handler, whatever the rule says.</summary>
    public async Task<ReadOnlyMemory<byte>> DeliverAsync(Message message, CancellationToken closed = default)
    {
        var handler = _nodes.GetValueOrDefault(message.To)?.Handlers.GetValueOrDefault(message.Api);
        var answer = new ArrayBufferWriter<byte>();
        await (handler ?? throw new IOException("nobody listens"))(
            new Peer(message.From, closed),
            message.Bytes,
            answer
        );
        return answer.WrittenMemory;
    }

    private async Task<ReadOnlyMemory<byte>> SendAsync(Node sender, Message message, CancellationToken cancellation)
    {
        Fate fate;
        while ((fate = _nodes.GetValueOrDefault(sender.Id) == sender ? Rule(message) : Fate.Drop) == Fate.Hold)
        {
            await Task.Delay(10, CancellationToken.None);
        }

        if (fate == Fate.Swallow)
        {
            await Task.Delay(Timeout.Infinite, cancellation);
        }

        if (fate == Fate.Drop)
        {
            throw new IOException("the request is lost");
        }

        if (fate == Fate.Duplicate)
        {
            _ = DeliverLaterAsync(message);
        }

        var answer = await DeliverAsync(message, cancellation).WaitAsync(cancellation);
        return fate == Fate.LoseAnswer ? throw new IOException("the answer is lost") : answer;
    }

    private async Task DeliverLaterAsync(Message message)
    {
        await Task.Delay(Random.Shared.Next(200), CancellationToken.None);
        // Nobody waits for the copy's answer.
        await ((Task)DeliverAsync(message)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public sealed record Message(int From, int To, NodeApi Api, ReadOnlyMemory<byte> Bytes)
    {
        public bool Touches(int node) => From != To && (From == node || To == node);
    }

    private sealed record Peer(int NodeId, CancellationToken Closed) : INodePeer;

    private sealed class Node(MemoryNetwork network, int id) : INodeNetwork
    {
        public int Id => id;

        public ConcurrentDictionary<NodeApi, NodeHandler> Handlers { get; } = new();

        public ImmutableArray<int> Peers { get; } = [.. TestCluster.Ids.Where(other => other != id)];

        public INodeConnection Connect(int nodeId) => new Connection(network, this, nodeId);

        public IMultiplexedConnection Multiplex(int nodeId) => throw new NotSupportedException();

        public void Serve(NodeApi api, NodeHandler handler) => Handlers[api] = handler;
    }

    private sealed class Connection(MemoryNetwork network, Node sender, int to) : INodeConnection
    {
        public ValueTask<ReadOnlyMemory<byte>> AskAsync(
            NodeApi api,
            ReadOnlyMemory<byte> request,
            CancellationToken cancellation
        ) => new(network.SendAsync(sender, new Message(sender.Id, to, api, request), cancellation));

        public void Dispose() { }
    }
}
