using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Admin.Balancing;

/// <summary>An image, with what the nodes say of their disks and of the sizes of their replicas.</summary>
internal sealed class ClusterSurvey
{
    private readonly Dictionary<(string Topic, int Index, int Node), long> _sizes = [];
    private readonly Dictionary<int, long> _roomBytes = [];

    private ClusterSurvey(ClusterImage image) => Image = image;

    public ClusterImage Image { get; }

    public static IEnumerable<(TopicImage Topic, int Index, PartitionImage State)> PartitionsOf(ClusterImage image) =>
        image.Topics.Values.SelectMany(topic => topic.Partitions.Select((state, index) => (topic, index, state)));

    /// <param name="wait">For a node that is not fenced. Null for the usual time of a list.</param>
    public static async Task<ClusterSurvey> TakeAsync(AdminCall call, TimeSpan? wait = null)
    {
        var survey = new ClusterSurvey(call.Image);
        var reporting = call.ReportsAsync(new ReportRequest(ReportKind.Status), wait);
        var (answers, _) = await call.Kafka.AskEachAsync(new DescribeLogDirsRequest(), wait);
        foreach (var (node, answer) in answers)
        {
            ApiException.ThrowIf(answer.ErrorCode, $"The disk of node {node}");
            foreach (var topic in answer.Results.SelectMany(folder => folder.Topics))
            {
                topic.Partitions.ForEach(p => survey._sizes[(topic.Name, p.PartitionIndex, node)] = p.PartitionSize);
            }
        }

        foreach (var report in (await reporting).Answers)
        {
            survey._roomBytes[report.Node] = RoomOf(report.Status!);
        }

        return survey;
    }

    public ClusterLayout ToLayout(Func<TopicImage, int> minInSync)
    {
        var room = Image.Brokers.Keys.ToDictionary(node => node, node => _roomBytes.GetValueOrDefault(node));
        List<LayoutPartition> partitions = [];
        foreach (var topic in Image.Topics.Values)
        {
            var least = minInSync(topic);
            foreach (var (index, state) in topic.Partitions.Index())
            {
                var bytes = SizeOf(topic, index);
                partitions.Add(
                    new LayoutPartition(topic.Name, index, state.Target, bytes)
                    {
                        MinInSync = least,
                        IsMoving = state.IsMoving,
                        IsOffline = !state.HasLeader,
                    }
                );
                foreach (var node in state.Replicas)
                {
                    room[node] = room.GetValueOrDefault(node) - (bytes - CopiedTo(node, topic, index));
                }
            }
        }

        return new ClusterLayout(
            [
                .. room.Select(r => new LayoutNode(r.Key, Image.BrokerOrNull(r.Key)?.Rack, IsUp(r.Key), r.Value)
                {
                    IsCordoned = Cordons.Has(Image, r.Key),
                }),
            ],
            partitions
        );
    }

    public MoveProgress ToProgress(int limit)
    {
        var moving = PartitionsOf(Image).Where(p => p.State.IsMoving).ToList();
        var moves = moving.ConvertAll(p => new RunningMove(
            p.Topic.Name,
            p.Index,
            [.. p.State.Adding],
            [.. p.State.Removing],
            p.State.Adding.Length * SizeOf(p.Topic, p.Index),
            p.State.Adding.Sum(node => CopiedTo(node, p.Topic, p.Index))
        )
        {
            SizeUnknown = !p.State.Isr.Any(node => _sizes.ContainsKey((p.Topic.Name, p.Index, node))),
        });
        return new MoveProgress(
            moves.Count,
            moves.Sum(m => m.Bytes),
            moves.Sum(m => m.CopiedBytes),
            MoveThrottle.RateOf(Image),
            [.. moving.SelectMany(p => Awaited(p.State)).Distinct().Where(node => !IsUp(node)).Order()],
            [.. moves.OrderBy(m => m.CopiedBytes - m.Bytes).ThenBy(m => m.Topic, StringComparer.Ordinal).Take(limit)]
        )
        {
            UnknownSizes = moves.Count(m => m.SizeUnknown),
        };
    }

    private static IEnumerable<int> Awaited(PartitionImage partition) =>
        !partition.HasLeader ? partition.Isr
        : partition.Adding.All(partition.Isr.Contains) ? partition.Target
        : partition.Adding.Except(partition.Removing);

    // Producers go on meanwhile, so moves take only nine tenths of the room.
    private static long RoomOf(NodeStatus node) => (node.Disk.FreeBytes - node.MinFreeBytes) / 10 * 9;

    private bool IsUp(int node) => _roomBytes.ContainsKey(node) && Image.BrokerOrNull(node) is { IsActive: true };

    private long SizeOf(TopicImage topic, int index) =>
        topic.Partitions[index].Replicas.Max(node => _sizes.GetValueOrDefault((topic.Name, index, node)));

    private long CopiedTo(int node, TopicImage topic, int index) =>
        topic.Partitions[index].Isr.Contains(node)
            ? SizeOf(topic, index)
            : _sizes.GetValueOrDefault((topic.Name, index, node));
}
