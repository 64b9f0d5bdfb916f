using System.Collections.Concurrent;
using System.Collections.Frozen;
using FlyMQ.Base.Text;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Mirroring.Source;

public sealed record SourceOffset(string Topic, int Partition, long Offset, string Metadata);

/// <param name="Offsets">Sorted. A share group has its lowest unfinished ones, with metadata that changes with its jobs.</param>
public sealed record SourceGroup(string Id, bool HasMembers, IReadOnlyList<SourceOffset> Offsets)
{
    /// <summary>As ListGroups names it, in lower case. Empty for a group that has only keys, and before Kafka 3.8.</summary>
    public string Type { get; init; } = "";

    public bool IsShareGroup => Type == "share";

    /// <summary>The stamp of its reading, from <see cref="ReadingStamps"/>.</summary>
    public long ReadAtMs { get; init; }

    /// <summary>Those of a share group, if the source tells them.</summary>
    public IReadOnlyDictionary<(string Topic, int Partition), SourceJobs> Jobs { get; init; } =
        FrozenDictionary<(string Topic, int Partition), SourceJobs>.Empty;

    /// <summary>Its own keys, and the defaults that matter to its kind. Null if they are not known.</summary>
    public IReadOnlyList<SourceGroupKey>? Keys { get; init; }

    /// <summary>It has offsets in topics that are not copied.</summary>
    public bool ReadsOthers { get; init; }
}

/// <summary>Reads the positions and keys of a source's groups. Committed offsets need only what Kafka 2.8 knows.</summary>
public static class SourceGroups
{
    private const int GroupsOfRequest = 100,
        BytesOfOffset = 200;

    /// <summary>Since this version a request names several groups (KIP-709).</summary>
    private const short BatchesSince = 8;

    /// <summary>Asks each broker for the groups that it coordinates.</summary>
    /// <param name="isCopied">Chooses the topics. A group that has offsets only in others is left out.</param>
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
        var answering = -1;
        ConcurrentQueue<string> refused = [];
        var matches = TextPattern.ForTopics(pattern)!;
        var names = source.Topics.Values.DistinctBy(t => t.TopicId).ToDictionary(t => t.TopicId, t => t.Name!);
        var answers = await source.AskEachAsync(source.Brokers, ReadAsync, findings.Problem, cancellation);
        foreach (var group in refused.Distinct().Order(StringComparer.Ordinal))
        {
            findings.Problem(
                Findings.MissingRight,
                $"The mirror's user needs Describe on the group {group}. Or take it out of the mirror's pattern of groups.",
                group: group
            );
        }

        var all = answers.SelectMany(a => a).DistinctBy(g => g.Id).ToDictionary(group => group.Id);
        if (answering >= 0)
        {
            await findings.TryAsync(() => AddKeysAsync(isListedWhole: answers.Count == source.Brokers.Count));
        }

        return
        [
            .. all
                .Values.Where(group => group.Offsets.Count > 0 || group.Keys is not null)
                .OrderBy(group => group.Id, StringComparer.Ordinal),
        ];

        async Task AddKeysAsync(bool isListedWhole)
        {
            var configured = await source.ConfiguredGroupsAsync(answering, findings, cancellation);

            // A broker that has not answered may have positions of such a group, and those come before its keys.
            foreach (var id in isListedWhole ? configured?.Except(refused).Where(id => matches.IsMatch(id)) ?? [] : [])
            {
                all.TryAdd(id, new SourceGroup(id, HasMembers: false, []));
            }

            var wanted = all.Values.Where(group =>
                (group.Offsets.Count > 0 || !group.ReadsOthers)
                && (group.Type is "share" or "consumer" || configured?.Contains(group.Id) == true)
            );
            await source.GroupKeysAsync([.. wanted.Select(group => group.Id)], Take, cancellation);

            void Take(string id, List<SourceGroupKey>? keys)
            {
                var summary = $"The mirror's user needs DescribeConfigs on the group {id}, to copy its keys.";
                if (keys is not null)
                {
                    all[id] = all[id] with { Keys = Deciding(all[id], keys) };
                    Charge(all[id].Keys!.Sum(key => BytesOfOffset + (sizeof(char) * (long)key.Value.Length)));
                }
                else if (all[id].IsShareGroup)
                {
                    findings.Problem(Findings.MissingRight, summary, group: id);
                }
                else if (configured?.Contains(id) != false)
                {
                    // Its members work without them.
                    findings.Note(GroupKeyRules.LeftOut, summary, group: id);
                }
            }
        }

        async Task<List<SourceGroup>> ReadAsync(int broker, BrokerConnection connection)
        {
            var listing = await connection
                .AskAsync(new ListGroupsRequest(), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            RefusedException.ThrowIfError(listing.ErrorCode, $"list the groups of {connection.Address}");
            var listed = listing
                .Groups.Where(group => matches.IsMatch(group.GroupId))
                .ToLookup(group => group.GroupType.Equals("share", StringComparison.OrdinalIgnoreCase));
            answering = broker;
            List<SourceGroup> groups = [];
            foreach (var group in listed[true])
            {
                var shares = new SourceShares(connection, group.GroupId, Charge, cancellation);
                if (await shares.StartsAsync() is not { } starts)
                {
                    refused.Enqueue(group.GroupId);
                    continue;
                }

                var copied = Chosen(starts);
                var jobs = await shares.JobsAsync(copied);
                var versioned = copied.ConvertAll(start =>
                    jobs.GetValueOrDefault((start.Topic, start.Partition))?.Head is { } head
                        ? start with
                        {
                            Metadata = $"{head.StateEpoch} {head.LoadEpoch} {head.Sequence}",
                        }
                        : start
                );
                groups.Add(GroupOf(group, versioned, starts.Count) with { Jobs = jobs });
            }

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
                        .. OffsetsOf(group.GroupId, answer, isBatched, names).Where(offset => offset.Offset >= 0),
                    ];
                    groups.Add(GroupOf(group, Chosen(offsets), offsets.Count));
                }
            }

            return groups;
        }

        SourceGroup GroupOf(ListGroupsResponse.ListedGroup group, List<SourceOffset> copied, int allOffsets) =>
            new(group.GroupId, copied.Count > 0 && group.GroupState is not ("Empty" or "Dead" or ""), copied)
            {
                Type = group.GroupType.ToLowerInvariant(),
                ReadsOthers = allOffsets > copied.Count,
            };

        List<SourceOffset> Chosen(List<SourceOffset> offsets)
        {
            List<SourceOffset> copied =
            [
                .. offsets
                    .Where(offset => isCopied(offset.Topic))
                    .OrderBy(offset => offset.Topic, StringComparer.Ordinal)
                    .ThenBy(offset => offset.Partition),
            ];
            Charge(copied.Sum(offset => BytesOfOffset + (sizeof(char) * (long)offset.Metadata.Length)));
            return copied;
        }

        void Charge(long more)
        {
            if (Interlocked.Add(ref bytes, more) > source.MaxOffsetBytes)
            {
                throw new RefusedException(
                    Refusal.Request,
                    "The groups' offsets take more than half of offsets.memory_bytes. Raise it, or choose fewer groups."
                );
            }
        }
    }

    // Each default of a share group says what becomes of jobs. The built-in ones of other groups only suit their broker.
    private static List<SourceGroupKey> Deciding(SourceGroup group, List<SourceGroupKey> keys)
    {
        var isQueue =
            group.IsShareGroup
            || (
                group.Type.Length == 0
                && keys.Exists(key => key.Level == ConfigSource.Group && ShareConfigs.Has(key.Key))
            );
        return keys.FindAll(key =>
            key.Level == ConfigSource.Group
            || (ShareConfigs.Has(key.Key) ? isQueue : !isQueue && key.Level != ConfigSource.Default)
        );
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
