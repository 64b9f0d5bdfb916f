using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>What an unfinished record waits for. Nodes send each other these numbers.</summary>
public enum JobState
{
    /// <summary>The next fetch can have it.</summary>
    Waiting = 0,

    /// <summary>An earlier record of its key is not finished.</summary>
    Blocked = 1,

    /// <summary>Its header holds it back.</summary>
    Delayed = 2,

    /// <summary>A delivery has failed, and the next is not due.</summary>
    Backoff = 3,
    InFlight = 4,

    /// <summary>It is given up, and its dead letter is not written.</summary>
    Dying = 5,
}

/// <summary>Asks a node about a share group's records in some partitions.</summary>
/// <param name="Places">In the order in which records are listed.</param>
/// <param name="Limit">The most records that the node lists, in all places together.</param>
/// <param name="State">Only such records are listed. Null for all.</param>
public sealed record QueueQuestion(IReadOnlyList<QueuePlace> Places, int Limit = 0, JobState? State = null)
{
    /// <summary>Null counts all dead jobs, and lists none.</summary>
    public DeadQuestion? Dead { get; init; }
}

/// <param name="Limit">The most dead jobs that the node lists, in all places together.</param>
/// <param name="Reason">Only such jobs are counted and listed. <see cref="Death.None"/> for all.</param>
public sealed record DeadQuestion(int Limit, Death Reason);

/// <summary>A share group's stored position in a partition.</summary>
/// <param name="StateEpoch">A window with another one has yet to learn of a reset.</param>
/// <param name="LogStart">Records below it are deleted. The coordinator has to be told.</param>
/// <param name="ListFrom">Records below it are counted, and not listed.</param>
/// <param name="CountFrom">Jobs below it are left out, in the log too. Null for none.</param>
public sealed record QueuePlace(
    string Topic,
    int Partition,
    long StateEpoch,
    long NextOffset,
    long LogStart = 0,
    long ListFrom = 0,
    long? CountFrom = null
);

/// <summary>A node's answer to a <see cref="QueueQuestion"/>.</summary>
/// <param name="IdleSeconds">The time since a worker last got or answered a record here; null if none has.</param>
public sealed record QueueReport(IReadOnlyList<QueuePart> Parts, double? IdleSeconds = null);

/// <param name="Log">Null unless the leader has answered.</param>
/// <param name="Content">Null if the leader has no window. The coordinator knows the records then.</param>
public sealed record QueuePart(string Topic, int Partition, QueueLog? Log, QueueContent? Content);

/// <param name="Unread">The records from the group's next offset to the high watermark.</param>
/// <param name="Ahead">The records from that offset to the place's <c>CountFrom</c>, if it has one. Negative if that is lower.</param>
public sealed record QueueLog(long Start, long Unread, long? Ahead = null);

/// <summary>The unfinished records of a share group in a partition, as far as they have been read.</summary>
/// <param name="States">One for each state that has records.</param>
/// <param name="Listed">In the order of their offsets.</param>
public sealed record QueueContent(
    long NextOffset,
    IReadOnlyList<JobsInState> States,
    IReadOnlyList<HeldJobs> Holders,
    IReadOnlyList<UnfinishedJob> Listed
)
{
    /// <summary>The first record for which later ones of its key wait.</summary>
    public BlockingJob? Blocking { get; init; }

    /// <summary>The reason why the last dead letters were not written.</summary>
    public string? LetterProblem { get; init; }

    /// <summary>True if the leader reads no further, because it or the coordinator is short of memory.</summary>
    public bool LacksMemory { get; init; }

    /// <summary>The unfinished jobs in cold pages, which take no room in the window. Null without any.</summary>
    public int? Cold { get; init; }

    /// <summary>Null without any.</summary>
    public DeadContent? Dead { get; init; }

    public JobsInState? In(JobState state) => States.FirstOrDefault(jobs => jobs.First.State == state);

    public int CountOf(JobState state) => In(state)?.Count ?? 0;
}

/// <param name="Listed">In the order of their offsets.</param>
public sealed record DeadContent(long Count, IReadOnlyList<DeadRange> Listed);

/// <summary>A dead job, or several whose records are gone.</summary>
/// <param name="DiedMs">0 if no leader has noted it yet.</param>
/// <param name="Deliveries">Null if the records are gone.</param>
public sealed record DeadRange(long First, long Last, long Count, Death Reason, long DiedMs, int? Deliveries = null);

/// <param name="Deliveries">Includes the one that is under way.</param>
/// <param name="DueMs">The end of its delay or back-off in milliseconds since 1970; 0 if it has had none.</param>
/// <param name="Member">The worker that holds it.</param>
/// <param name="LockSeconds">The time until that worker's lock ends.</param>
public sealed record UnfinishedJob(
    long Offset,
    JobState State,
    int Deliveries,
    long DueMs,
    string? Member = null,
    double? LockSeconds = null
);

/// <param name="First">The one with the lowest offset.</param>
/// <param name="FirstDueMs">The earliest of their due times.</param>
public sealed record JobsInState(int Count, UnfinishedJob First, long FirstDueMs, long LastDueMs);

/// <summary>The records that one worker holds.</summary>
/// <param name="SilentSeconds">The time for which the worker has owed this node an answer. Renewals are none.</param>
public sealed record HeldJobs(int Count, UnfinishedJob First, double SilentSeconds);

/// <param name="Followers">The records of its key that wait for it.</param>
public sealed record BlockingJob(UnfinishedJob Job, int Followers);
