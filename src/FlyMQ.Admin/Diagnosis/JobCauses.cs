using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata.Configs;
using FlyMQ.ShareGroups.Reports;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>The causes of a share group's lag that lie in its records and its limits. Pure.</summary>
internal sealed class JobCauses(GroupFacts facts, QueueFacts queue)
{
    /// <summary>The reason of the warning about a topic that takes no dead letters.</summary>
    public const string UnfitTopic = "dead_letter_topic";

    private readonly HashSet<(string, int)> _behind =
    [
        .. facts.Partitions.Where(p => p.IsBehind).Select(p => (p.Log.Topic, p.Log.Partition)),
    ];

    public IEnumerable<Finding> DeadLetters()
    {
        List<QueuePartitionFacts> stuck =
        [
            .. queue.Partitions.Where(p =>
                p.Content.CountOf(JobState.Dying) > 0
                && queue.Rules.CanBury
                && p.Log is not null
                && (p.Content.LetterProblem is not null || !p.HasWindow)
            ),
        ];
        if (stuck is not [var first, ..])
        {
            yield break;
        }

        var unfit = queue.Warnings.FirstOrDefault(warning => warning.Reason == UnfitTopic);
        var problem = unfit?.Evidence[0]
            ?? stuck.Select(p => p.Content.LetterProblem).OfType<string>().FirstOrDefault();
        var records = stuck.Sum(p => (long)p.Content.CountOf(JobState.Dying));
        yield return new Finding(
            "dead_letters",
            $"The group has given up {Count(records, "record")}, and cannot write the dead letters.",
            [
                problem is null ? $"A new leader goes on with the letters within {ShareConfigs.HeartbeatInterval}."
                : queue.DeadLetterTopic is { } topic ? $"They go to {topic}. {problem}"
                : "They go to a topic that you may not describe.",
                "Nothing is lost. The records count as lag, and hold up their keys.",
            ],
            problem is null
                ? "Ask again then."
                : $"{unfit?.NextStep ?? "Look at the keys and the replicas of that topic."} "
                    + $"To list them as dead jobs without letters, delete the group's {ShareConfigs.DeadLetterTopic}."
        )
        {
            Commands = [.. unfit?.Commands ?? [], .. ListRecords("dying")],
            Record = first.PlaceOf(first.Content.In(JobState.Dying)!.First),
        };
    }

    public IEnumerable<Finding> DeadJobs()
    {
        if (!queue.Rules.CanBury && queue.CountOf(JobState.Dying) is > 0 and var dying)
        {
            yield return new Finding(
                "dead_jobs",
                $"The group has given up {Count(dying, "job")}, which the cluster can list only when its upgrade is finalised.",
                [$"They count as lag and against {ShareConfigs.MaxWaiting} meanwhile."],
                "Upgrade all nodes, and run flymq-cli cluster finalize."
            );
        }

        if (queue.Partitions.Sum(p => p.Dead) is > 0 and var dead)
        {
            yield return new Finding(
                "dead_jobs",
                $"The group has {Count(dead, "dead job")}.",
                ["They are no lag, and stay listed until they are redriven or discarded."],
                "Look at their reasons and records, and mend the cause."
            )
            {
                Commands = [.. Command(["queues", "describe"], facts.Id)],
            };
        }
    }

    /// <param name="isLong">Whether to tell of waits that make the group late, or of those that end soon.</param>
    public IEnumerable<Finding> Backoff(bool isLong)
    {
        List<(QueuePartitionFacts Partition, JobsInState Jobs)> failed =
        [
            .. from p in queue.Partitions
            let jobs = p.Content.In(JobState.Backoff)
            where jobs is not null
            select (p, jobs),
        ];
        if (failed.Count == 0)
        {
            yield break;
        }

        var (soonest, latest) = (
            SecondsUntil(failed.Min(f => f.Jobs.FirstDueMs)),
            SecondsUntil(failed.Max(f => f.Jobs.LastDueMs))
        );
        if (latest >= Patience.ShortestSeconds != isLong)
        {
            yield break;
        }

        var (partition, job) = (failed[0].Partition, failed[0].Jobs.First);
        var count = queue.CountOf(JobState.Backoff);
        yield return new Finding(
            "backoff",
            count == 1
                ? $"1 record has failed, and comes again in {Time(soonest)}."
                : $"{Count(count, "record")} have failed, and come again within {Time(latest)}.",
            [
                $"Offset {job.Offset} in {partition.Name} has had {job.Deliveries} of its {queue.Rules.DeliveryLimit} deliveries.",
                $"{ShareConfigs.Backoff} is {queue.Rules.BackoffMs}, and doubles with each delivery. These records do not count as lag meanwhile.",
            ],
            "Find out in the workers' logs why these jobs fail, or take longer than their locks."
        )
        {
            Commands = [.. ListRecords("backoff"), .. ShowRecord(partition.Topic, partition.Partition, job.Offset)],
            Record = partition.PlaceOf(job),
        };
    }

    public IEnumerable<Finding> BlockedKeys()
    {
        foreach (var p in queue.Partitions.OrderByDescending(p => p.Content.Blocking?.Followers))
        {
            // In a backlog that moves, keys always wait for each other.
            if (
                p.Content.Blocking is not var (job, followers)
                || !(
                    SecondsUntil(job.DueMs) >= Patience.ShortestSeconds
                    || (IsBehind(p) && job.State != JobState.Waiting && p.Content.CountOf(JobState.Waiting) == 0)
                )
            )
            {
                continue;
            }

            yield return new Finding(
                "key_blocked",
                $"The record at offset {job.Offset} in {p.Name} holds up {Count(followers, "later record")} of its key.",
                [
                    job.State switch
                    {
                        JobState.InFlight =>
                            $"It is in flight, as delivery {job.Deliveries} of {queue.Rules.DeliveryLimit}.",
                        JobState.Backoff => $"It has failed, and comes again in {Time(SecondsUntil(job.DueMs))}.",
                        JobState.Delayed => $"It is delayed for another {Time(SecondsUntil(job.DueMs))}.",
                        _ => "It waits for its dead letter.",
                    },
                    $"The group has {ShareConfigs.Order}=key, so a key moves one record at a time.",
                ],
                "Look at the record. If one key has most of the records, more workers do not help: use finer keys."
            )
            {
                Commands = [.. ShowRecord(p.Topic, p.Partition, job.Offset)],
                Record = p.PlaceOf(job),
            };
        }
    }

    public IEnumerable<Finding> FullWindows()
    {
        foreach (var p in queue.Partitions.Where(p => p.Waiting > 0))
        {
            var held = p.Content.CountOf(JobState.InFlight);
            var kept = p.Content.States.Sum(jobs => jobs.Count) - held;
            var lacksRoom = kept - (p.Content.Cold ?? 0) >= queue.Rules.MaxWaiting;
            if (p.Content.CountOf(JobState.Waiting) == 0 && (lacksRoom || (p.Content.LacksMemory && kept + held > 0)))
            {
                yield return new Finding(
                    "window_full",
                    $"The leader of {p.Name} reads no further, so no worker gets the {Count(p.Unread, "record")} from offset {p.NextOffset}.",
                    [
                        $"It keeps {Count(kept, "record")} that cannot be delivered now.",
                        lacksRoom
                            ? $"{ShareConfigs.MaxWaiting} is {queue.Rules.MaxWaiting}."
                            : "It or the group's coordinator is at its limit of memory.",
                    ],
                    $"Raise {(lacksRoom ? ShareConfigs.MaxWaiting : "offsets.memory_bytes")}, or let fewer records wait for their time or key."
                )
                {
                    Commands = [.. Command(["groups", "describe"], facts.Id)],
                };
            }
            else if (held >= queue.Rules.MaxLocks && IsBehind(p))
            {
                yield return new Finding(
                    "locks_full",
                    $"Workers hold {Count(held, "record")} of {p.Name}, and may get no more.",
                    [$"{ShareConfigs.MaxLocks} is {queue.Rules.MaxLocks}, with {Count(p.Waiting, "record")} waiting."],
                    "Have workers fetch fewer records at a time, raise that key, or add partitions."
                )
                {
                    Commands = [.. Command(["groups", "describe"], facts.Id)],
                };
            }
        }
    }

    private bool IsBehind(QueuePartitionFacts p) => _behind.Contains((p.Topic, p.Partition));

    private double SecondsUntil(long unixMs) => (unixMs - facts.Now.ToUnixTimeMilliseconds()) / 1000.0;

    private IEnumerable<string> ListRecords(string state) => Command(["groups", "records"], facts.Id, "--state", state);
}
