using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using PartitionAnswer = FlyMQ.Protocol.Messages.Data.ListOffsetsResponse.ListOffsetsPartitionResponse;
using PartitionQuestion = FlyMQ.Protocol.Messages.Data.ListOffsetsRequest.ListOffsetsPartition;
using TopicAnswer = FlyMQ.Protocol.Messages.Data.ListOffsetsResponse.ListOffsetsTopicResponse;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles ListOffsets. For each partition the client asks for one offset: the earliest, the latest, the first at a given time, or the one with the greatest timestamp (KIP-734).
/// To find an offset by timestamp, the broker has to read files. This class calls such a lookup a search.
/// </summary>
/// <remarks>A tiered partition also has an earliest local offset, a latest tiered one, and one that is uploaded next (KIP-405, KIP-1005, KIP-1023).</remarks>
internal sealed class ListOffsetsHandler(PartitionSet partitions, HeavyWork heavy, IMetadataQuorum? metadata = null) : IApiHandler<ListOffsetsRequest, ListOffsetsResponse>
{
    private const short OffsetNotAvailableSince = 5;

    /// <summary>The longest wait for the bucket. Clients give a request 30 s.</summary>
    private const int BucketWaitMs = 20_000;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<ListOffsetsResponse> HandleAsync(ListOffsetsRequest request, RequestContext context)
    {
        var topicsByAccess = request.Topics.ToLookup(t => context.IsAllowed(AclOperation.Describe, Resource.Topic(t.Name)).IsGranted);
        request.Topics = [.. topicsByAccess[true]];
        if (request.Topics.Exists(t => t.Partitions.Exists(IsSearch)))
        {
            // Move to the thread pool, because this thread may be the one that polls the sockets.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        var duplicates = request.Topics.SelectMany(t => t.Partitions.Select(p => (t.Name, p.PartitionIndex))).CountBy(p => p).Where(p => p.Value > 1).Select(p => p.Key).ToHashSet();
        await WhenCommittedAsync(request, context, duplicates).ConfigureAwait(false);
        var response = new ListOffsetsResponse { Topics = new List<TopicAnswer>(request.Topics.Count) };
        List<Lookup>? searches = null;
        foreach (var topic in request.Topics)
        {
            var answers = new List<PartitionAnswer>(topic.Partitions.Count);
            response.Topics.Add(new TopicAnswer { Name = topic.Name, Partitions = answers });
            foreach (var asked in duplicates.Count == 0 ? topic.Partitions : topic.Partitions.DistinctBy(p => p.PartitionIndex, SeededComparer<int>.Instance))
            {
                var lookup = new Lookup(topic.Name, asked, new PartitionAnswer { PartitionIndex = asked.PartitionIndex });
                answers.Add(lookup.Answer);
                if (duplicates.Contains((topic.Name, asked.PartitionIndex)))
                {
                    lookup.Answer.ErrorCode = ErrorCode.InvalidRequest;
                }
                else if (IsSearch(asked))
                {
                    (searches ??= []).Add(lookup);
                }
                else
                {
                    _ = FillAnswer(lookup, request, context.Version, searchBytes: 0);
                }
            }
        }

        if (searches is not null)
        {
            await SearchBothTiersAsync(searches, request, context).ConfigureAwait(false);
        }

        response.Topics.AddRange(topicsByAccess[false].Select(t => new TopicAnswer
        {
            Name = t.Name,
            Partitions = [.. t.Partitions.Select(p => new PartitionAnswer { PartitionIndex = p.PartitionIndex, ErrorCode = ErrorCode.TopicAuthorizationFailed })],
        }));
        return response;
    }

    private static bool IsSearch(PartitionQuestion asked) => asked.Timestamp is >= 0 or ListOffsetsTimestamp.MaxTimestamp;

    // Waits until the journal has written the records appended so far. A lookup sees only written records.
    // Without this wait, a producer that uses acks=0 might not find a record that it has just sent.
    private async ValueTask WhenCommittedAsync(ListOffsetsRequest request, RequestContext context, HashSet<(string, int)> duplicates)
    {
        List<Task>? waits = null;
        // A timeout of 0 means no timeout. The field exists only since version 10, and some clients do not set it.
        var timeoutMs = request.TimeoutMs > 0 ? request.TimeoutMs : int.MaxValue;
        foreach (var topic in request.Topics)
        {
            foreach (var asked in topic.Partitions.Where(p => (p.Timestamp == ListOffsetsTimestamp.Latest || IsSearch(p)) && !duplicates.Contains((topic.Name, p.PartitionIndex))))
            {
                var wait = partitions.Find(topic.Name, asked.PartitionIndex)?.WhenCommittedAsync(timeoutMs, context.Aborted) ?? ValueTask.CompletedTask;
                if (!wait.IsCompletedSuccessfully)
                {
                    (waits ??= []).Add(wait.AsTask());
                }
            }
        }

        await Task.WhenAll(waits ?? []).ConfigureAwait(false);
    }

    // A search in the bucket begins a download and is repeated. All partitions download at once, and hold no turn meanwhile.
    private async ValueTask SearchBothTiersAsync(List<Lookup> searches, ListOffsetsRequest request, RequestContext context)
    {
        var endMs = Environment.TickCount64 + Math.Min(request.TimeoutMs > 0 ? request.TimeoutMs : int.MaxValue, BucketWaitMs);
        while (await SearchAsync(searches, request, context).ConfigureAwait(false) is { } loading && endMs - Environment.TickCount64 is > 0 and var leftMs)
        {
            await Task.WhenAll(loading.Select(search => search.Download)).WaitAsync(TimeSpan.FromMilliseconds(leftMs), context.Aborted)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            context.Aborted.ThrowIfCancellationRequested();
            searches = loading.ConvertAll(search => search.Lookup);
        }
    }

    /// <returns>The searches that wait for the bucket; null if none does.</returns>
    private async ValueTask<List<(Lookup Lookup, Task Download)>?> SearchAsync(List<Lookup> searches, ListOffsetsRequest request, RequestContext context)
    {
        List<(Lookup, Task)>? loading = null;
        using var runner = new SearchRunner(heavy, context);
        foreach (var search in searches)
        {
            Task? download = null;
            if (!await runner.TryRunAsync(bytes => download = FillAnswer(search, request, context.Version, bytes)).ConfigureAwait(false))
            {
                // The broker was too busy for this search, or had too little memory. OFFSET_NOT_AVAILABLE tells the client to ask again (KIP-207).
                // Versions 0 to 4 do not have that error, so the broker closes the connection instead. Sending another error code is not safe: kcat, for example, would skip to the end of the partition.
                search.Answer.ErrorCode = context.Version >= OffsetNotAvailableSince
                    ? ErrorCode.OffsetNotAvailable
                    : throw new CloseConnectionException("The broker has no time or no memory for a search by time. The client has to ask again.");
            }
            else if (download is not null)
            {
                (loading ??= []).Add((search, download));
            }
        }

        return loading;
    }

    /// <returns>The download that a search waits for, if it does.</returns>
    private Task? FillAnswer(Lookup lookup, ListOffsetsRequest request, short version, long searchBytes)
    {
        var (topic, asked, answer) = lookup;
        if (version < FirstVersionOf(asked.Timestamp))
        {
            answer.ErrorCode = ErrorCode.UnsupportedVersion;
            return null;
        }

        if (partitions.Find(topic, asked.PartitionIndex) is not { } partition)
        {
            answer.ErrorCode = PartitionLookup.ErrorOfMissing(metadata, topic, asked.PartitionIndex);
            return null;
        }

        OffsetLookup found;
        try
        {
            found = partition.ListOffset(asked.Timestamp, readCommitted: request.IsolationLevel == 1, new LeaderEpoch(asked.CurrentLeaderEpoch), searchBytes);
        }
        catch (IOException)
        {
            // Only this partition fails, as in Kafka.
            answer.ErrorCode = ErrorCode.KafkaStorageError;
            return null;
        }

        // KIP-207 names the error for older clients.
        answer.ErrorCode = found.Error == ErrorCode.OffsetNotAvailable && version < OffsetNotAvailableSince ? ErrorCode.LeaderNotAvailable : found.Error;
        answer.Timestamp = found.TimestampMs;
        answer.Offset = found.Offset.Value;
        answer.LeaderEpoch = found.LeaderEpoch.Value;
        if (request.ReplicaId == ListOffsetsRequest.DebuggingReplica && partition is { Mirror: not null, HasTransactions: true } && metadata?.Image is { } image)
        {
            TellSavepoint(image, partition, answer);
        }

        if (version == 0 && found.Error == ErrorCode.None && found.Offset.Value >= 0)
        {
            // Version 0 expects a list of offsets, newest first (before KIP-79). Our list has the offset that was found and the log's start offset.
            var start = partition.View.LogStartOffset.Value;
            answer.OldStyleOffsets = asked.MaxNumOffsets <= 0 ? [] : asked.MaxNumOffsets == 1 || found.Offset.Value == start ? [found.Offset.Value] : [found.Offset.Value, start];
        }

        return found.Loading;
    }

    private static void TellSavepoint(ClusterImage image, Partition partition, PartitionAnswer answer)
    {
        var mark = image.TopicOrNull(partition.Id.TopicId)?.Mirror;
        var isComing = mark is { IsPromoting: false } && MetadataVersions.Of(image) >= MetadataVersions.MirrorSavepoints;
        if ((mark?.Savepoint ?? (isComing ? MirrorSavepoint.Empty : null)) is { } savepoint)
        {
            (_, answer.SavedStable, answer.SavedEnd) = savepoint[partition.Id.Partition];
            answer.IsUnproven = !savepoint.IsProven;
        }
    }

    // A negative timestamp is a code for a kind of lookup. This method returns the first API version that has the code, or short.MaxValue if the code is unknown.
    private static short FirstVersionOf(long timestamp) => timestamp switch
    {
        ListOffsetsTimestamp.MaxTimestamp => 7,
        ListOffsetsTimestamp.EarliestLocal => 8,
        ListOffsetsTimestamp.LatestTiered => 9,
        ListOffsetsTimestamp.EarliestPendingUpload => 11,
        < ListOffsetsTimestamp.EarliestPendingUpload => short.MaxValue,
        _ => 0,
    };

    private readonly record struct Lookup(string Topic, PartitionQuestion Asked, PartitionAnswer Answer);
}
