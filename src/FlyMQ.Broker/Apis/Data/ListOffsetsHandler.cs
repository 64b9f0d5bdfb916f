using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles ListOffsets: finds the earliest or latest offset, an offset by timestamp, or the record with the greatest timestamp (KIP-734). There is no tiered storage: the earliest local offset is the
/// log's start, and tiered offsets are not found (KIP-405, KIP-1005, KIP-1023).
/// </summary>
internal sealed class ListOffsetsHandler(PartitionSet partitions, HeavyWork heavy) : IApiHandler<ListOffsetsRequest, ListOffsetsResponse>
{
    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<ListOffsetsResponse> HandleAsync(ListOffsetsRequest request, RequestContext context)
    {
        var asked = request.Topics.ToLookup(t => context.May(AclOperation.Describe, Resource.Topic(t.Name)).IsGranted);
        request.Topics = [.. asked[true]];
        if (request.Topics.Exists(t => t.Partitions.Exists(IsSearch)))
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        // A partition that the request names more than once gets INVALID_REQUEST.
        var duplicates = request.Topics.SelectMany(t => t.Partitions.Select(p => (t.Name, p.PartitionIndex))).CountBy(p => p).Where(p => p.Value > 1).Select(p => p.Key).ToHashSet();
        await WhenCommittedAsync(request, context, duplicates).ConfigureAwait(false);
        var response = new ListOffsetsResponse { Topics = new List<ListOffsetsResponse.ListOffsetsTopicResponse>(request.Topics.Count) };
        using var searches = new Searches(heavy, context);
        foreach (var topic in request.Topics)
        {
            var answer = new ListOffsetsResponse.ListOffsetsTopicResponse
            {
                Name = topic.Name, Partitions = new List<ListOffsetsResponse.ListOffsetsPartitionResponse>(topic.Partitions.Count),
            };
            response.Topics.Add(answer);
            foreach (var partition in duplicates.Count == 0 ? topic.Partitions : topic.Partitions.DistinctBy(p => p.PartitionIndex, SeededComparer<int>.Instance))
            {
                var hasPlace = searches.KeepsPlace();
                if (IsSearch(partition) && !duplicates.Contains((topic.Name, partition.PartitionIndex)))
                {
                    if (!hasPlace && !await searches.TryTakePlaceAsync().ConfigureAwait(false))
                    {
                        answer.Partitions.Add(Later(partition, context.Version));
                        continue;
                    }

                    await WorkThreads.Heavy.EnterAsync();
                }

                answer.Partitions.Add(Answer(topic.Name, partition, request.IsolationLevel == 1, context.Version, duplicates));
            }
        }

        response.Topics.AddRange(asked[false].Select(t => new ListOffsetsResponse.ListOffsetsTopicResponse
        {
            Name = t.Name,
            Partitions = [.. t.Partitions.Select(p => new ListOffsetsResponse.ListOffsetsPartitionResponse { PartitionIndex = p.PartitionIndex, ErrorCode = ErrorCode.TopicAuthorizationFailed })],
        }));
        return response;
    }

    // OFFSET_NOT_AVAILABLE exists since version 5 (KIP-207). Older clients get LEADER_NOT_AVAILABLE, which is retriable too. Some clients retry neither, so this answer is a last resort.
    private static ListOffsetsResponse.ListOffsetsPartitionResponse Later(ListOffsetsRequest.ListOffsetsPartition asked, short version) =>
        new() { PartitionIndex = asked.PartitionIndex, ErrorCode = version >= 5 ? ErrorCode.OffsetNotAvailable : ErrorCode.LeaderNotAvailable };

    private static bool IsSearch(ListOffsetsRequest.ListOffsetsPartition asked) => asked.Timestamp is >= 0 or ListOffsetsTimestamp.MaxTimestamp;

    // Waits until records that were appended before this request are committed. Without this wait a lookup could miss a record acknowledged with acks=1, because lookups stop at the high watermark.
    private async ValueTask WhenCommittedAsync(ListOffsetsRequest request, RequestContext context, HashSet<(string, int)> duplicates)
    {
        List<Task>? waits = null;
        // Before version 10 a request has no timeout, and some clients leave it at 0.
        var timeoutMs = request.TimeoutMs > 0 ? request.TimeoutMs : int.MaxValue;
        foreach (var topic in request.Topics)
        {
            foreach (var asked in topic.Partitions.Where(p => p.Timestamp is ListOffsetsTimestamp.Latest or ListOffsetsTimestamp.MaxTimestamp or >= 0 && !duplicates.Contains((topic.Name, p.PartitionIndex))))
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

    private ListOffsetsResponse.ListOffsetsPartitionResponse Answer(
        string topic, ListOffsetsRequest.ListOffsetsPartition asked, bool readCommitted, short version, HashSet<(string, int)> duplicates)
    {
        var answer = new ListOffsetsResponse.ListOffsetsPartitionResponse { PartitionIndex = asked.PartitionIndex };
        if (duplicates.Contains((topic, asked.PartitionIndex)))
        {
            answer.ErrorCode = ErrorCode.InvalidRequest;
            return answer;
        }

        if (version < FirstVersionOf(asked.Timestamp))
        {
            answer.ErrorCode = ErrorCode.UnsupportedVersion;
            return answer;
        }

        if (partitions.Find(topic, asked.PartitionIndex) is not { } partition)
        {
            answer.ErrorCode = ErrorCode.UnknownTopicOrPartition;
            return answer;
        }

        OffsetLookup lookup;
        try
        {
            lookup = partition.ListOffset(asked.Timestamp, readCommitted, new LeaderEpoch(asked.CurrentLeaderEpoch));
        }
        catch (IOException)
        {
            // The other partitions are answered all the same, as in Kafka.
            answer.ErrorCode = ErrorCode.KafkaStorageError;
            return answer;
        }

        answer.ErrorCode = lookup.Error;
        answer.Timestamp = lookup.TimestampMs;
        answer.Offset = lookup.Offset.Value;
        answer.LeaderEpoch = lookup.LeaderEpoch.Value;
        if (version == 0 && lookup.Error == ErrorCode.None && lookup.Offset.Value >= 0)
        {
            // Version 0 returns a list of segment base offsets (before KIP-79). We return the offset found and the log's start offset.
            var start = partition.View.LogStartOffset.Value;
            answer.OldStyleOffsets = asked.MaxNumOffsets <= 0 ? [] : asked.MaxNumOffsets == 1 || lookup.Offset.Value == start ? [lookup.Offset.Value] : [lookup.Offset.Value, start];
        }

        return answer;
    }

    // The first version that knows each special timestamp. Older versions get UNSUPPORTED_VERSION, as in Kafka.
    private static short FirstVersionOf(long timestamp) => timestamp switch
    {
        ListOffsetsTimestamp.MaxTimestamp => 7,
        ListOffsetsTimestamp.EarliestLocal => 8,
        ListOffsetsTimestamp.LatestTiered => 9,
        ListOffsetsTimestamp.EarliestPendingUpload => 11,
        _ => 0,
    };

    /// <summary>The searches of one request. A search reads files and opens a batch, so it needs a place among the heavy work.</summary>
    private sealed class Searches(HeavyWork heavy, RequestContext context) : IDisposable
    {
        /// <summary>
        /// A request normally gives up its turn before it searches, and then has no time limit. If the memory for waiting requests is full, it keeps the turn and blocks the requests behind it. Then
        /// it may search only this long, and its remaining searches get a retriable error.
        /// </summary>
        private static readonly TimeSpan MostInTurn = TimeSpan.FromSeconds(5);

        private readonly long _began = context.Clock.GetTimestamp();
        private KeptPlace? _place;

        /// <inheritdoc cref="KeptPlace.TryKeep"/>
        public bool KeepsPlace() => _place?.TryKeep() == true;

        public async ValueTask<bool> TryTakePlaceAsync()
        {
            // Check for a disconnect here, because HeavyWork does not check when a place is free.
            context.Aborted.ThrowIfCancellationRequested();

            // A request that cannot give up its turn takes a place only if one is free. If it waited, quick requests for the latest offset would queue behind it.
            var taken = context.TryEndTurn() ? await heavy.WaitToSearchAsync(context.Client, context.Aborted).ConfigureAwait(false)
                : _place is null || context.Clock.GetElapsedTime(_began) <= MostInTurn ? heavy.TryToSearch()
                : null;
            if (taken is not { } place)
            {
                return false;
            }

            _place = new KeptPlace(place, context.Clock);
            return true;
        }

        public void Dispose() => _place?.Dispose();
    }
}
