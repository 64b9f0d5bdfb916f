using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Routes;

/// <summary>What the reset of a share group would do to its jobs.</summary>
/// <remarks>The old offset does not tell: it is the lowest unfinished one, and any number of later jobs may be finished.</remarks>
/// <param name="Finished">The accepted and discarded jobs that run again.</param>
/// <param name="Dead">The dead jobs that run again.</param>
/// <param name="Skipped">The unfinished jobs that never run.</param>
internal sealed record ResetCounts(long Finished, long Dead, long Skipped)
{
    /// <param name="coordinator">Null if the group does not exist.</param>
    /// <param name="logStarts">Has the partition of each move.</param>
    public static async Task<ResetCounts> SurveyAsync(
        AdminCall call,
        string id,
        int? coordinator,
        List<OffsetMove> moves,
        Dictionary<(string, int), long> logStarts
    )
    {
        var offsets = moves.ToDictionary(move => (move.Topic, move.Partition), move => move.NewOffset);
        async Task<IReadOnlyList<QueuePartitionFacts>> AskAsync(bool fromOffsets, Death reason = Death.None)
        {
            if (coordinator is not { } node)
            {
                return [];
            }

            var facts = await QueueSurvey.TakeAsync(call, id, node, places => new QueueQuestion([
                .. from place in places
                where offsets.ContainsKey((place.Topic, place.Partition))
                select place with
                {
                    CountFrom = fromOffsets ? offsets[(place.Topic, place.Partition)] : null,
                },
            ])
            {
                Dead = new DeadQuestion(Limit: 0, reason),
            });
            return facts.Partitions.FirstOrDefault(partition => partition.Log is null) is { } offline
                ? throw ApiException.Of(ErrorCode.LeaderNotAvailable, $"The leader of {offline.Name}")
                : facts.Partitions;
        }

        var (all, later) = (await AskAsync(fromOffsets: false), await AskAsync(fromOffsets: true));
        var compacted = later.Any(p => p.Dead > 0) ? await AskAsync(fromOffsets: true, Death.Compacted) : [];
        var dead = later.Sum(p => p.Dead + p.Content.CountOf(JobState.Dying)) - compacted.Sum(p => p.Dead);
        var (rewound, passed) = (
            later.Sum(p => Math.Max(0, -p.Log!.Ahead ?? 0)),
            later.Sum(p => Math.Max(0, p.Log!.Ahead ?? 0))
        );

        // Where the group has no position yet, it has finished nothing.
        var neverRead = offsets
            .Keys.Except(later.Select(p => (p.Topic, p.Partition)))
            .Sum(partition => offsets[partition] - logStarts[partition]);
        return new ResetCounts(
            Math.Max(0, rewound - UnfinishedIn(later) - dead),
            dead,
            Math.Max(0, UnfinishedIn(all) - UnfinishedIn(later)) + passed + neverRead
        );
    }

    public string Describe() =>
        $"{Count(Finished, "finished job")} and {Count(Dead, "dead job")} will run again, and "
        + $"{Count(Skipped, "unfinished job")} will be skipped. Dead jobs below the new offsets stay listed.";

    private static long UnfinishedIn(IEnumerable<QueuePartitionFacts> partitions) =>
        partitions
            .SelectMany(p => p.Content.States)
            .Where(jobs => jobs.First.State != JobState.Dying)
            .Sum(jobs => (long)jobs.Count);
}
