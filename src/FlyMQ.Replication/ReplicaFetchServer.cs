using System.Buffers;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Leader;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Replication;

/// <summary>
/// Answers the fetches of followers, with one <see cref="ReplicaSession"/> for each connection. They come over the
/// cluster listener only, so no client can move a high watermark, and no limit for clients delays them.
/// </summary>
internal sealed class ReplicaFetchServer(
    PartitionSet partitions,
    IMetadataQuorum metadata,
    WorkThreads threads,
    TimeProvider time
)
{
    /// <summary>Short, because a follower can add a partition only between two fetches. An idle fetch has 17 bytes.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(100);

    private readonly ConditionalWeakTable<INodePeer, Connection> _connections = [];

    public async ValueTask HandleAsync(INodePeer peer, ReadOnlyMemory<byte> request, IBufferWriter<byte> answer)
    {
        var connection = _connections.GetValue(peer, Open);
        var (began, wait) = (time.GetTimestamp(), time.UntilNextTick(LongestWait));
        await threads.EnterAsync();
        if (!connection.TryEnter())
        {
            return;
        }

        try
        {
            var session = connection.Session;
            session.IsDemoted = metadata.Image.BrokerOrNull(peer.NodeId) is { IsDemoted: true };
            if (!session.Begin(request.Span, answer))
            {
                return;
            }

            while (
                !session.Collect(answer, IsActive(peer.NodeId, session.BrokerEpoch))
                && wait - time.GetElapsedTime(began) is { TotalMilliseconds: >= 1 } left
            )
            {
                await connection.Changed.WaitAsync(left, CancellationToken.None).ConfigureAwait(false);
                await threads.EnterAsync();
            }
        }
        finally
        {
            connection.Exit();
        }
    }

    private bool IsActive(int node, long epoch) =>
        metadata.Image.BrokerOrNull(node) is { IsActive: true } broker && broker.Epoch == epoch;

    private Connection Open(INodePeer peer)
    {
        var changed = new Signal(time);
        var session = new ReplicaSession(peer.NodeId, partitions, changed.Set)
        {
            NowMs = () => (long)time.GetElapsedTime(0).TotalMilliseconds,
        };
        var connection = new Connection(session, changed);
        peer.Closed.Register(connection.Exit);
        return connection;
    }

    /// <summary>The open socket and a running fetch each hold the session. The last to end disposes it.</summary>
    private sealed class Connection(ReplicaSession session, Signal changed)
    {
        private readonly Lock _gate = new();
        private int _holders = 1;

        public ReplicaSession Session => session;

        public Signal Changed => changed;

        public bool TryEnter()
        {
            lock (_gate)
            {
                return _holders > 0 && ++_holders > 0;
            }
        }

        public void Exit()
        {
            lock (_gate)
            {
                if (--_holders == 0)
                {
                    session.Dispose();
                }
            }
        }
    }
}
