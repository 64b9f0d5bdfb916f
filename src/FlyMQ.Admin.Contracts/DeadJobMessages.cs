using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>
/// A job that a share group has given up, or several whose records are gone. <c>GET /groups/{group}/dead</c> lists them
/// in pages, and takes the filters <c>topic</c>, <c>partition</c> and <c>reason</c>.
/// </summary>
/// <param name="LastOffset">Above <paramref name="Offset"/> only if the records are gone.</param>
/// <param name="Count">The jobs from the one offset to the other. Other offsets between them were finished.</param>
/// <param name="Reason">One of <see cref="Reasons"/>.</param>
/// <param name="Deliveries">Null if the record is gone.</param>
/// <param name="Died">To the second. Null if retention has taken the records, and no leader has noted that yet.</param>
/// <param name="HasRecord">False if the topic is known not to have the record any more. Such a job cannot be redriven.</param>
public sealed record DeadJob(
    string Topic,
    int Partition,
    long Offset,
    long LastOffset,
    long Count,
    string Reason,
    int? Deliveries,
    DateTimeOffset? Died,
    bool HasRecord
)
{
    /// <remarks>In the order of the numbers that are stored, which begin with 1.</remarks>
    public static string[] Reasons { get; } =
    ["rejected", "delivery_limit", "expired", "deleted", "compacted", "unreadable_delay", "unreadable_batch"];
}

/// <summary>
/// Chooses dead jobs for <c>POST /groups/{group}/dead/redrive</c> or <c>/dead/discard</c>, which take <c>dry_run</c>.
/// A job has to match every field that is given, so an empty body chooses all.
/// </summary>
/// <param name="Since">Only jobs that died at or after this time.</param>
/// <param name="Reason">One of <see cref="DeadJob.Reasons"/>.</param>
/// <param name="Jobs">Only these. Several jobs without records are named by their first offset.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ChooseDeadJobs(
    DateTimeOffset? Since = null,
    string? Reason = null,
    string? Topic = null,
    int? Partition = null,
    IReadOnlyList<JobPlace>? Jobs = null
);

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record JobPlace(string Topic, int Partition, long Offset);

/// <param name="Jobs">The jobs that are redriven or discarded, or that would be.</param>
/// <param name="WithoutRecord">The chosen jobs that stay dead in a redrive, because their records are gone.</param>
/// <param name="NotDead">The single jobs that were named, and are not dead or do not match the other fields.</param>
public sealed record DeadJobsResult(bool DryRun, long Jobs, long WithoutRecord, long NotDead);
