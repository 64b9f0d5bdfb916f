using FlyMQ.Admin.Browsing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Admin.Routes;

/// <summary>
/// Reads a share group's dead letters, and makes the records that they name available again, for that group alone. The
/// letters stay, and the leaders of the records know which ones are used. A group without letters has its list of dead jobs.
/// </summary>
internal static class Redrive
{
    /// <summary>The most that one request reads of the letters.</summary>
    private const int MaxBytes = 2 << 20,
        MaxLetters = 10_000;

    internal static async Task<RedriveResult> RedriveAsync(AdminCall call, RedriveLetters body)
    {
        var id = call.Name("group");
        if (await DeadLetterTopicAsync(call, id) is not { } topic)
        {
            var dead = await DeadJobChanges.ChangeAsync(call, new ChooseDeadJobs(body.Since), discards: false);
            var (found, redriven) = (dead.Jobs + dead.WithoutRecord, call.DryRun ? 0 : dead.Jobs);
            return new RedriveResult(call.DryRun, "", found, redriven, 0, call.DryRun ? 0 : dead.WithoutRecord, 0, []);
        }

        var ranges = await RangesAsync(call, topic, body);
        var (letters, rest) = await ReadAsync(call, topic, id, ranges);
        var positions = await ShareOffsets.StartsAsync(call, id);
        var byPartition = letters.GroupBy(letter => (letter.Source.Topic, letter.Source.Partition)).ToList();

        // Clients can write letters too. One that names a topic of others must not stop the redrive.
        foreach (
            var name in byPartition
                .Select(some => some.Key)
                .Where(positions.ContainsKey)
                .Select(key => key.Topic)
                .Distinct()
        )
        {
            call.Require(AclOperation.Read, Resource.Topic(name));
        }

        List<RedriveOutcome> outcomes = [];
        if (!call.DryRun && letters.Count > 0)
        {
            var changes = byPartition.ConvertAll(some => new AuditChange(
                $"{some.Key.Topic}-{some.Key.Partition}",
                null,
                $"{some.Count()} of the offsets {some.Min(l => l.Source.Offset)} to {some.Max(l => l.Source.Offset)}"
            ));
            var read = new LetterList(
                new TopicIdPartition(topic.Id, ranges[0].Partition),
                ranges[0].First ?? ranges[0].Start,
                rest.Count == ranges.Count ? rest[0].Start : ranges[0].End,
                []
            );
            await GroupAudit.ChangeAsync(call, AuditType.GroupRedrive, id, changes, async () =>
            {
                foreach (var some in byPartition)
                {
                    outcomes.AddRange(
                        positions.ContainsKey(some.Key)
                            ? await RedriveAsync(call, id, some, read)
                            : some.Select(_ => RedriveOutcome.Deleted)
                    );
                }
            });
        }

        int CountOf(RedriveOutcome wanted) => outcomes.Count(outcome => outcome == wanted);
        return new RedriveResult(
            call.DryRun,
            topic.Name,
            letters.Count,
            CountOf(RedriveOutcome.Redriven),
            CountOf(RedriveOutcome.Unfinished),
            CountOf(RedriveOutcome.Deleted),
            CountOf(RedriveOutcome.Earlier),
            rest
        );
    }

    private static async Task<TopicImage?> DeadLetterTopicAsync(AdminCall call, string id)
    {
        var (_, group) = await GroupRoutes.DescribeAsync(call, id);
        ApiException.ThrowIf(group is null ? ErrorCode.GroupIdNotFound : ErrorCode.None, $"The group {id}");
        if (group!.Type != DescribedGroup.Share)
        {
            throw ApiException.Bad($"The group {id} is no share group, so it has no dead letters.");
        }

        await call.CatchUpAsync();
        var name = call.Features.Sharing.Parts.RulesOf(id).DeadLetterTopic;
        if (name.Length == 0)
        {
            return null;
        }

        call.Require(AclOperation.Read, Resource.Topic(name));
        return await call.TopicAsync(name);
    }

    private static async Task<List<LetterRange>> RangesAsync(AdminCall call, TopicImage topic, RedriveLetters body)
    {
        if (body.Rest is { } rest)
        {
            var isClear =
                body.Since is null
                && rest.All(range =>
                    range is { Start: >= 0, First: null or >= 0 }
                    && !(range.First > range.Start)
                    && topic.PartitionOrNull(range.Partition) is not null
                )
                && rest.DistinctBy(range => range.Partition).Count() == rest.Count;
            return isClear
                ? [.. rest.Where(range => range.Start < range.End)]
                : throw ApiException.Bad("rest has to be that of the last answer, without since.");
        }

        var ends = await call.Kafka.OffsetsAsync(
            topic,
            Enumerable.Range(0, topic.Partitions.Length),
            ListOffsetsTimestamp.Latest
        );
        var starts = body.Since is { } since
            ? await call.Kafka.OffsetsAtAsync(topic, ends, since)
            : await call.Kafka.OffsetsAsync(topic, ends.Keys, ListOffsetsTimestamp.Earliest);
        return
        [
            .. ends.Select(end => new LetterRange(end.Key, starts[end.Key], end.Value))
                .Where(range => range.Start < range.End)
                .OrderBy(range => range.Partition),
        ];
    }

    /// <summary>Reads on in the first range.</summary>
    private static async Task<(List<Letter> Letters, List<LetterRange> Left)> ReadAsync(
        AdminCall call,
        TopicImage topic,
        string group,
        List<LetterRange> ranges
    )
    {
        List<Letter> letters = [];
        if (ranges is not [var (partition, start, end, first), ..])
        {
            return (letters, ranges);
        }

        var (fetched, starts) = await new TopicFetch(call, topic, readsCommitted: false).FetchAsync(
            [(partition, start, MaxBytes)],
            MaxBytes,
            TimeSpan.Zero
        );
        var batches = fetched is [var data] ? FetchedBatches.Of(data, end) : null;
        var reached = batches is null
            ? starts[partition]
            : batches.Reached ?? (start >= fetched[0].HighWatermark ? end : start);
        using var claim = await call.Features.Sharing.Parts.ClaimToOpenAsync(call.Caller.Network, call.Aborted);
        foreach (var (bytes, header) in batches?.Visible ?? [])
        {
            if (letters.Count >= MaxLetters)
            {
                reached = header.BaseOffset.Value;
                break;
            }

            using var opened = OpenedBatch.Open(bytes, header, call.Node.Work.OpenedBytes);
            foreach (var record in opened.Records)
            {
                if (
                    record.Offset.Value >= start
                    && record.Offset.Value < end
                    && DeadLetters.SourceOf(record, group) is { } source
                )
                {
                    letters.Add(new Letter(record.Offset.Value, source));
                }
            }
        }

        return (
            letters,
            reached < end ? [new LetterRange(partition, reached, end, first ?? start), .. ranges.Skip(1)] : ranges[1..]
        );
    }

    /// <param name="read">The part of the dead-letter topic that the letters are from.</param>
    private static async Task<List<RedriveOutcome>> RedriveAsync(
        AdminCall call,
        string group,
        IGrouping<(string Topic, int Partition), Letter> letters,
        LetterList read
    )
    {
        var (topic, partition) = (await call.TopicAsync(letters.Key.Topic), letters.Key.Partition);
        var ids = topic.OriginIds.Append(topic.Id).Select(KafkaUuid.ToText).ToHashSet();

        // The other letters are those of a deleted topic of the same name.
        var areOwn = letters.ToLookup(letter => letter.Source.TopicId is not { } id || ids.Contains(id));
        List<RedriveOutcome> outcomes = [.. areOwn[false].Select(_ => RedriveOutcome.Deleted)];
        List<(long, long)> open = [.. areOwn[true].Select(letter => (letter.Offset, letter.Source.Offset))];
        List<long> listed = [.. areOwn[true].Where(letter => letter.Source.IsListed).Select(letter => letter.Offset)];
        var about = KafkaRequests.About(topic, partition);
        var key = new ShareKey(group, new TopicIdPartition(topic.Id, partition));
        await call.Kafka.RetryAsync(async () =>
        {
            var answer = await call.Features.Sharing.Leaders.RedriveAsync(
                new RedriveShare(key, read with { Letters = open, Listed = listed }),
                call.Aborted
            );
            ApiException.ThrowIf(answer.Error, about);
            outcomes.AddRange(answer.Outcomes.Where(outcome => outcome != RedriveOutcome.Later));
            open = [.. open.Where((_, i) => answer.Outcomes[i] == RedriveOutcome.Later)];
            ApiException.ThrowIf(
                open.Count > 0 ? ErrorCode.RequestTimedOut : ErrorCode.None,
                about,
                $"{about} has no room for more waiting records, and only some were redriven. Start workers, or raise share.partition.max.waiting.records, and repeat the redrive."
            );
        });
        return outcomes;
    }

    /// <param name="Offset">In the dead-letter topic.</param>
    private readonly record struct Letter(long Offset, LetterSource Source);
}
