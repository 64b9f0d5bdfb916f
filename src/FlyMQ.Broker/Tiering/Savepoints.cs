using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Broker.Tiering;

/// <summary>The controller's part in a savepoint: leads all nodes through the <see cref="SavepointStep"/>s.</summary>
internal sealed class Savepoints : ISavepoints, IDisposable
{
    private const int Attempts = 3;

    private static readonly TimeSpan LongestBarrier = TimeSpan.FromSeconds(3),
        LongestUpload = TimeSpan.FromSeconds(30);

    private readonly IMetadataQuorum _metadata;
    private readonly TierParts _parts;
    private readonly NodeCalls _calls;

    // Null after a savepoint that lacks something.
    private Dictionary<TopicIdPartition, Offset>? _lastEnds;

    /// <param name="nodes">Null on a single node.</param>
    public Savepoints(IMetadataQuorum metadata, INodeNetwork? nodes, SavepointSteps own, TierParts parts)
    {
        (_metadata, _parts) = (metadata, parts);
        _calls = new NodeCalls(parts.NodeId, nodes, parts.Time, parts.Events.NoSavepoint);
        _calls.Serve(SavepointRequest.Call, (request, _) => new(own.AnswerAsync(request)));
    }

    private bool IsPossible => MetadataVersions.Of(_metadata.Image) >= MetadataVersions.Backups;

    public async Task<bool> HaveMovedAsync()
    {
        if (!IsPossible || _lastEnds is not { } last)
        {
            return IsPossible;
        }

        var parts = await AskAsync(Leaders(), new(Guid.Empty, SavepointStep.ReadEnds)).ConfigureAwait(false);
        return parts
            .Values.SelectMany(part => part.Ends)
            .Any(end =>
                _metadata.Image.TopicOrNull(end.Id.TopicId) is { } topic
                && IsSaved(topic)
                && last.GetValueOrDefault(end.Id) != end.End
            );
    }

    public async Task<Savepoint> TakeAsync()
    {
        var (point, mayImprove) = (Savepoint.None, IsPossible);
        for (var attempt = 0; mayImprove && attempt < Attempts; attempt++)
        {
            (point, mayImprove) = await TryTakeAsync().ConfigureAwait(false);
        }

        return point;
    }

    public void Dispose() => _calls.Dispose();

    private static int PartitionsOf(ClusterImage image, string topic) =>
        image.TopicOrNull(topic)?.Partitions.Length ?? 0;

    private static bool IsSaved(TopicImage topic) =>
        !topic.Pointers.IsEmpty || topic.Name == TopicNames.ConsumerOffsets;

    private int[] Leaders() =>
        [
            .. _metadata
                .Image.TopicsById.Values.SelectMany(topic => topic.Partitions.Select(partition => partition.Leader))
                .Where(node => node != PartitionImage.NoLeader)
                .Distinct(),
        ];

    /// <returns>Also whether a commit has slipped through, so that another attempt may do better.</returns>
    private async Task<(Savepoint Point, bool MayImprove)> TryTakeAsync()
    {
        var (id, asked) = (Guid.NewGuid(), Leaders());
        var looks = await AskAsync(asked, new(id, SavepointStep.Look)).ConfigureAwait(false);
        // A node that is silent would only keep the others' commits waiting.
        int[] nodes = [.. looks.Keys];
        var holds = nodes.Length == asked.Length && looks.Values.All(look => look.IsBetweenCommits);
        var held = await AskAsync(holds ? nodes : [], new(id, SavepointStep.Hold)).ConfigureAwait(false);
        var groups = await AskAsync(nodes, new(id, SavepointStep.ReadGroups)).ConfigureAwait(false);
        var ends = await AskAsync(nodes, new(id, SavepointStep.ReadEnds)).ConfigureAwait(false);
        var released = await AskAsync(nodes, new(id, SavepointStep.Release)).ConfigureAwait(false);
        _lastEnds = null;
        if (!await TryCatchUpAsync().ConfigureAwait(false))
        {
            return (Savepoint.None, false);
        }

        var point = Join(_metadata.Image, held, groups, ends, released);
        return (point, holds && !point.IsBetweenCommits);
    }

    /// <summary>Only the answers of leaders count whose epoch has lasted until after the last step.</summary>
    private Savepoint Join(
        ClusterImage image,
        Dictionary<int, Savepoint> held,
        Dictionary<int, Savepoint> groups,
        Dictionary<int, Savepoint> ends,
        Dictionary<int, Savepoint> released
    )
    {
        var heldShards = held.Where(node => released.GetValueOrDefault(node.Key)?.IsBetweenCommits == true)
            .Sum(node => node.Value.Ends.Count(IsCurrent));
        ImmutableArray<GroupsId> saved =
        [
            .. from node in groups
            from shard in node.Value.Ends.Where(IsCurrent)
            from stored in released.GetValueOrDefault(node.Key)?.Groups ?? []
            where stored.Shard == shard.Id.Partition
            select stored,
        ];
        var current = ends.Values.SelectMany(part => part.Ends).Where(IsCurrent).ToList();
        var point = new Savepoint(
            [
                .. current.Where(end =>
                    image.TopicsById[end.Id.TopicId] is { IsInternal: false } or { Pointers.IsEmpty: false }
                ),
            ],
            saved,
            IsBetweenCommits: heldShards == PartitionsOf(image, TopicNames.TransactionState)
        );
        var isWhole =
            point.IsBetweenCommits
            && saved.Length == PartitionsOf(image, TopicNames.ConsumerOffsets)
            && point.Ends.Count(end => image.PointerOrNull(end.Id) is not null)
                == image.TopicsById.Values.Sum(topic => topic.Pointers.Length);
        _lastEnds = isWhole ? current.ToDictionary(end => end.Id, end => end.End) : null;
        return point;

        bool IsCurrent(SavedEnd end) => image.PartitionOrNull(end.Id)?.LeaderEpoch == end.Epoch;
    }

    private async Task<bool> TryCatchUpAsync()
    {
        using var late = new CancellationTokenSource(LongestBarrier, _parts.Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _parts.Stopping);
        try
        {
            await _metadata.ReadBarrierAsync(givenUp.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <returns>Lacks the nodes that have not answered.</returns>
    private async Task<Dictionary<int, Savepoint>> AskAsync(int[] nodes, SavepointRequest request)
    {
        var call =
            request.Step == SavepointStep.Release
                ? SavepointRequest.Call with
                {
                    Limit = LongestUpload,
                }
                : SavepointRequest.Call;
        var answers = await Task.WhenAll(
                nodes.Select(node => _calls.TryAskAsync(call, node, request, _parts.Stopping).AsTask())
            )
            .ConfigureAwait(false);
        return nodes.Zip(answers).Where(each => each.Second is not null).ToDictionary(e => e.First, e => e.Second!);
    }
}
