using FlyMQ.Client.Brokers;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Protocol.Wire;
using Asked = FlyMQ.Protocol.Messages.ShareGroups.DescribeShareGroupOffsetsRequest;

namespace FlyMQ.Mirroring.Source;

/// <summary>What a FlyMQ has stored of a share group in one partition.</summary>
/// <param name="Head">As of the first range.</param>
/// <param name="Ranges">They follow each other from offset 0 on.</param>
public sealed record SourceJobs(ShareHeadValue Head, List<ShareJobsValue> Ranges)
{
    public long Bytes => Ranges.Sum(range => range.Pages.Sum(page => (long)page.Value.Length));
}

/// <summary>Reads one share group at its coordinator.</summary>
/// <param name="charge">Counts memory, and throws if there is none.</param>
internal sealed class SourceShares(
    BrokerConnection connection,
    string group,
    Action<long> charge,
    CancellationToken cancellation
)
{
    private const int PartitionsOfRequest = 200,
        BytesOfPage = 64;

    /// <summary>The lowest unfinished offset of each partition that has one. Null if the group may not be described.</summary>
    public async Task<List<SourceOffset>?> StartsAsync()
    {
        var answer = await AskAsync(new Asked.Group { GroupId = group, Topics = null });
        if (answer.ErrorCode == ErrorCode.GroupAuthorizationFailed)
        {
            return null;
        }

        // The group may have been deleted since it was listed.
        Require(answer.ErrorCode == ErrorCode.GroupIdNotFound ? ErrorCode.None : answer.ErrorCode);
        List<SourceOffset> starts = [];
        foreach (var (topic, partition) in PartitionsOf(answer))
        {
            if (partition.ErrorCode is not (ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition))
            {
                Require(partition.ErrorCode);
                starts.Add(new SourceOffset(topic, partition.PartitionIndex, partition.StartOffset, ""));
            }
        }

        return [.. starts.Where(start => start.Offset >= 0).DistinctBy(start => (start.Topic, start.Partition))];
    }

    /// <summary>The waiting and dead jobs of some partitions. Empty from Kafka, and from FlyMQ 0.2.0.</summary>
    public async Task<Dictionary<(string Topic, int Partition), SourceJobs>> JobsAsync(List<SourceOffset> starts)
    {
        Dictionary<(string Topic, int Partition), SourceJobs> all = [];
        foreach (var some in starts.Select(start => (start.Topic, start.Partition)).Chunk(PartitionsOfRequest))
        {
            // An answer has as many partitions as fit.
            for (var left = some; left.Length > 0; left = Array.FindAll(left, one => !all.ContainsKey(one)))
            {
                var ranges = await RangesAsync(left, from: 0);
                if (ranges.Count == 0)
                {
                    return all.Count == 0 ? all : throw Changed();
                }

                foreach (var (partition, first) in ranges)
                {
                    all[partition] = await RestAsync(partition, first);
                }
            }
        }

        return all;
    }

    private static IEnumerable<(string Topic, DescribeShareGroupOffsetsResponse.Partition Answer)> PartitionsOf(
        DescribeShareGroupOffsetsResponse.Group answer
    ) => answer.Topics.SelectMany(topic => topic.Partitions, (topic, partition) => (topic.TopicName, partition));

    private async Task<SourceJobs> RestAsync((string, int) partition, SourceJobs jobs)
    {
        while (jobs.Ranges[^1].Until is var from and < long.MaxValue)
        {
            var more = (await RangesAsync([partition], from)).GetValueOrDefault(partition);
            jobs.Ranges.Add(more?.Head.StateEpoch == jobs.Head.StateEpoch ? more.Ranges[0] : throw Changed());
        }

        return jobs.Head.NextOffset >= 0 ? jobs : throw Changed();
    }

    private async Task<Dictionary<(string, int), SourceJobs>> RangesAsync(
        (string Topic, int Partition)[] partitions,
        long from
    )
    {
        var topics = partitions
            .GroupBy(one => one.Topic, one => one.Partition)
            .Select(topic => new Asked.Topic { TopicName = topic.Key, Partitions = [.. topic] });
        var answer = await AskAsync(
            new Asked.Group
            {
                GroupId = group,
                Topics = [.. topics],
                JobsFrom = from,
            }
        );
        Require(answer.ErrorCode);
        Dictionary<(string, int), SourceJobs> ranges = [];
        foreach (var (topic, partition) in PartitionsOf(answer))
        {
            Require(partition.ErrorCode);
            if (partition.Jobs.Length > 0 && partitions.Contains((topic, partition.PartitionIndex)))
            {
                var jobs = ranges[(topic, partition.PartitionIndex)] = Decode(partition.Jobs, from);
                charge(partition.Jobs.Length + (BytesOfPage * (jobs.Ranges[0].Pages.Count + 1L)));
            }
        }

        return ranges;
    }

    // A coordinator and a leader here rely on what they load.
    private SourceJobs Decode(byte[] bytes, long from)
    {
        var damage = $"The source has sent damaged jobs of the share group {group}.";
        try
        {
            var range = VersionPrefixed.Decode<ShareJobsValue>(bytes.AsMemory());
            HashSet<long> numbers = [];
            var isSound =
                range.Until > from
                && (range.Until == long.MaxValue || range.Until % SharePageValue.ColdOffsets == 0)
                && range
                    .Pages.Select(page => VersionPrefixed.Decode<SharePageValue>(page.Value.AsMemory()))
                    .All(page =>
                        JobRanges.IsSound(page)
                        && numbers.Add(page.Number)
                        && JobRanges.StartOf(page.Number) is var start
                        && from <= start
                        && start < range.Until
                    );
            return isSound
                ? new SourceJobs(VersionPrefixed.Decode<ShareHeadValue>(range.Head.AsMemory()), [range])
                : throw new IOException(damage);
        }
        catch (Exception error) when (error is MalformedMessageException or InvalidDataException)
        {
            throw new IOException(damage, error);
        }
    }

    private async Task<DescribeShareGroupOffsetsResponse.Group> AskAsync(Asked.Group asked)
    {
        var answer = await connection
            .AskAsync(new Asked { Groups = [asked] }, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return answer.Groups.Find(one => one.GroupId == group) ?? new() { ErrorCode = ErrorCode.NotCoordinator };
    }

    private void Require(ErrorCode code) =>
        RefusedException.ThrowIfError(code, $"get the positions of the share group {group}");

    private IOException Changed() => new($"The source has reset the share group {group} while it was read.");
}
