using System.Buffers.Binary;
using FlyMQ.Broker.Consumption;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// Gets the times of arrival from another replica when this node is back in a partition's ISR. Otherwise the records
/// that it has just copied would look new once it leads. The state belongs to the one caller of
/// <see cref="LookAsync"/>.
/// </summary>
internal sealed class ArrivalExchange(int nodeId, Arrivals arrivals, NodeCalls calls, PositionEvents events)
{
    private const int PartitionsOfRequest = 1000,
        TopicIdBytes = 16,
        IdBytes = TopicIdBytes + sizeof(int);

    private static readonly NodeCall<TopicIdPartition[], byte[]> Call = new(
        NodeApi.ArrivalTimes,
        new(ids => EncodeRequest(ids), bytes => [.. DecodeRequest(bytes)]),
        new(shared => shared, bytes => bytes.ToArray())
    )
    {
        Limit = ClusterPositions.AnswerLimit,
    };

    /// <summary>Partitions in which this node was out of sync, each with its leader of that time.</summary>
    private readonly Dictionary<TopicIdPartition, int> _behind = [];
    private ClusterImage? _seen;

    public static byte[] EncodeRequest(TopicIdPartition[] ids)
    {
        var request = new byte[ids.Length * IdBytes];
        foreach (var (i, id) in ids.Index())
        {
            id.TopicId.TryWriteBytes(request.AsSpan(i * IdBytes));
            BinaryPrimitives.WriteInt32BigEndian(request.AsSpan((i * IdBytes) + TopicIdBytes), id.Partition);
        }

        return request;
    }

    public static List<TopicIdPartition> DecodeRequest(ReadOnlyMemory<byte> request)
    {
        List<TopicIdPartition> ids = [];
        for (var rest = request.Span; !rest.IsEmpty; rest = rest[IdBytes..])
        {
            ids.Add(
                new TopicIdPartition(
                    new Guid(rest[..TopicIdBytes]),
                    BinaryPrimitives.ReadInt32BigEndian(rest[TopicIdBytes..])
                )
            );
        }

        return ids;
    }

    /// <summary>Answers the other nodes from now on.</summary>
    public void Serve() => calls.Serve(Call, (ids, _) => new(arrivals.Share(ids) ?? []));

    /// <summary>Notes where this node is out of sync.</summary>
    public void Note(ClusterImage image)
    {
        if (ReferenceEquals(image.TopicsById, _seen?.TopicsById))
        {
            return;
        }

        _seen = image;
        foreach (var topic in image.TopicsById.Values)
        {
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                if (partition.Replicas.Contains(nodeId) && !partition.Isr.Contains(nodeId))
                {
                    _behind[new TopicIdPartition(topic.Id, index)] = partition.Leader;
                }
            }
        }
    }

    /// <summary>Asks for the partitions that are in sync again. What fails is asked for in the next look.</summary>
    public async Task LookAsync(ClusterImage image, CancellationToken ending)
    {
        Note(image);
        foreach (
            var ofNode in _behind.ToLookup(behind => SourceOf(image, behind.Key, behind.Value), behind => behind.Key)
        )
        {
            if (ofNode.Key is not { } node)
            {
                continue;
            }

            try
            {
                foreach (var ids in ofNode.Chunk(PartitionsOfRequest))
                {
                    if (node == nodeId || await TryAdoptAsync(node, ids, ending).ConfigureAwait(false))
                    {
                        Array.ForEach(ids, id => _behind.Remove(id));
                    }
                }
            }
            catch (Exception error) when (!ending.IsCancellationRequested)
            {
                events.Tell(error, node);
            }
        }
    }

    /// <returns>Null while this node is still behind, and this node if there is nobody to ask.</returns>
    private int? SourceOf(ClusterImage image, TopicIdPartition id, int formerLeader) =>
        image.PartitionOrNull(id) switch
        {
            { } partition when !partition.Replicas.Contains(nodeId) => nodeId,
            { } partition when !partition.Isr.Contains(nodeId) => null,
            { } partition when partition.Isr.Contains(formerLeader) => formerLeader,
            { } partition => partition.Isr.FirstOrDefault(other => other != nodeId, nodeId),
            null => nodeId,
        };

    private async Task<bool> TryAdoptAsync(int node, TopicIdPartition[] ids, CancellationToken ending)
    {
        // A node that has only just started has no answer yet.
        var shared = await calls.AskAsync(Call, node, ids, ending).ConfigureAwait(false);
        if (shared.Length > 0)
        {
            arrivals.Adopt(shared);
        }

        return shared.Length > 0;
    }
}
