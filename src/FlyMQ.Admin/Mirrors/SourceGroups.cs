using System.Collections.Concurrent;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Patterns;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Admin.Mirrors;

internal sealed record SourceOffset(string Topic, int Partition, long Offset, string Metadata);

/// <param name="Offsets">Sorted. A share group has none.</param>
internal sealed record SourceGroup(string Id, bool HasMembers, IReadOnlyList<SourceOffset> Offsets)
{
    public bool IsShareGroup { get; init; }
}

/// <summary>Reads the committed offsets of a source's groups, with requests that Kafka 2.8 knows.</summary>
internal static class SourceGroups
{
    private const int GroupsOfRequest = 100,
        BytesOfOffset = 200;

    /// <summary>Since this version a request names several groups (KIP-709).</summary>
    private const short BatchesSince = 8;

    /// <summary>Asks each broker for the groups that it coordinates.</summary>
    /// <param name="isCopied">Chooses the topics. A group without offsets in them is left out, unless it is a share group.</param>
    /// <param name="findings">Takes the failures of single brokers, and the groups that are refused.</param>
    public static async Task<List<SourceGroup>> GroupsAsync(
        this SourceCluster source,
        string? pattern,
        Func<string, bool> isCopied,
        Findings findings,
        CancellationToken cancellation
    )
    {
        if (pattern is null)
        {
            return [];
        }

        var bytes = 0L;
        ConcurrentQueue<string> refused = [];
        var matches = TextPattern.ForTopics(pattern)!;
        var names = source.Topics.Values.DistinctBy(t => t.TopicId).ToDictionary(t => t.TopicId, t => t.Name!);
        var answers = await source.AskEachAsync(source.Brokers, ReadAsync, findings.Problem, cancellation);
        foreach (var group in refused.Distinct().Order(StringComparer.Ordinal))
        {
            findings.Problem(
                Findings.MissingRight,
                $"The mirror's user needs Describe on the group {group}. Or take it out of the mirror's pattern of groups."
            );
        }

        return [.. answers.SelectMany(a => a).DistinctBy(g => g.Id).OrderBy(g => g.Id, StringComparer.Ordinal)];

        async Task<List<SourceGroup>> ReadAsync(int broker, BrokerConnection connection)
        {
            var listing = await connection
                .AskAsync(new ListGroupsRequest(), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            RefusedException.ThrowIfError(listing.ErrorCode, $"list the groups of {connection.Address}");
            var listed = listing
                .Groups.Where(group => matches.IsMatch(group.GroupId))
                .ToLookup(group => group.GroupType.Equals("share", StringComparison.OrdinalIgnoreCase));
            List<SourceGroup> groups =
            [
                .. listed[true].Select(group => new SourceGroup(group.GroupId, false, []) { IsShareGroup = true }),
            ];
            var isBatched = connection.VersionOf(OffsetFetchRequest.Api) >= BatchesSince;
            foreach (var together in listed[false].Chunk(isBatched ? GroupsOfRequest : 1))
            {
                var answer = await connection
                    .AskAsync(RequestOf(together, isBatched), cancellation)
                    .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                foreach (var group in together)
                {
                    if (ErrorOf(group.GroupId, answer, isBatched) == ErrorCode.GroupAuthorizationFailed)
                    {
                        refused.Enqueue(group.GroupId);
                        continue;
                    }

                    List<SourceOffset> offsets =
                    [
                        .. OffsetsOf(group.GroupId, answer, isBatched, names)
                            .Where(offset => offset.Offset >= 0 && isCopied(offset.Topic))
                            .OrderBy(offset => offset.Topic, StringComparer.Ordinal)
                            .ThenBy(offset => offset.Partition),
                    ];
                    Charge(offsets);
                    if (offsets.Count > 0)
                    {
                        groups.Add(new(group.GroupId, group.GroupState is not ("Empty" or "Dead" or ""), offsets));
                    }
                }
            }

            return groups;
        }

        void Charge(List<SourceOffset> offsets)
        {
            var more = offsets.Sum(offset => BytesOfOffset + (sizeof(char) * (long)offset.Metadata.Length));
            if (Interlocked.Add(ref bytes, more) > source.MaxOffsetBytes)
            {
                throw new RefusedException(
                    Refusal.Request,
                    "The groups' offsets take more than half of offsets.memory_bytes. Raise it, or choose fewer groups."
                );
            }
        }
    }

    private static OffsetFetchRequest RequestOf(ListGroupsResponse.ListedGroup[] groups, bool isBatched) =>
        isBatched
            ? new OffsetFetchRequest
            {
                Groups =
                [
                    .. groups.Select(group => new OffsetFetchRequest.OffsetFetchRequestGroup
                    {
                        GroupId = group.GroupId,
                        Topics = null,
                    }),
                ],
            }
            : new OffsetFetchRequest { GroupId = groups[0].GroupId, Topics = null };

    private static ErrorCode ErrorOf(string group, OffsetFetchResponse answer, bool isBatched) =>
        isBatched
            ? answer.Groups.Find(one => one.GroupId == group)?.ErrorCode ?? ErrorCode.NotCoordinator
            : answer.ErrorCode;

    /// <param name="names">Version 10 names topics by their ids.</param>
    private static IEnumerable<SourceOffset> OffsetsOf(
        string group,
        OffsetFetchResponse answer,
        bool isBatched,
        Dictionary<Guid, string> names
    )
    {
        var own = answer.Groups.Find(one => one.GroupId == group);
        var error = ErrorOf(group, answer, isBatched);
        // The group may have been deleted since it was listed.
        Require(error == ErrorCode.GroupIdNotFound ? ErrorCode.None : error);
        return own is null
            ? answer.Topics.SelectMany(
                topic => topic.Partitions,
                (topic, p) => OffsetOf(topic.Name, p.PartitionIndex, p.CommittedOffset, p.Metadata, p.ErrorCode)
            )
            : own.Topics.SelectMany(
                topic => topic.Partitions,
                (topic, p) =>
                    OffsetOf(
                        topic.Name.Length > 0 ? topic.Name : names.GetValueOrDefault(topic.TopicId, ""),
                        p.PartitionIndex,
                        p.CommittedOffset,
                        p.Metadata,
                        p.ErrorCode
                    )
            );

        void Require(ErrorCode code) => RefusedException.ThrowIfError(code, $"get the offsets of the group {group}");

        SourceOffset OffsetOf(string topic, int partition, long offset, string? metadata, ErrorCode code)
        {
            Require(
                code.IsRetriable() && code is not (ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition)
                    ? code
                    : ErrorCode.None
            );
            return new SourceOffset(topic, partition, code == ErrorCode.None ? offset : -1, metadata ?? "");
        }
    }
}
