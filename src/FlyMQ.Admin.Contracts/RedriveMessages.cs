using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>Names dead letters of a share group. One request takes a part of them.</summary>
/// <param name="Since">Only letters that were written at or after this time. Null for all.</param>
/// <param name="Rest">The <see cref="RedriveResult.Rest"/> of the last answer, in place of a time.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RedriveLetters(DateTimeOffset? Since = null, IReadOnlyList<LetterRange>? Rest = null);

/// <summary>Offsets of a partition of the dead-letter topic.</summary>
/// <param name="End">The offset after the last one.</param>
/// <param name="First">The offset at which the redrive has begun in this partition. Null if that is the start.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record LetterRange(int Partition, long Start, long End, long? First = null);

/// <param name="DeadLetterTopic">Empty if the group has none. Its dead jobs count as the letters then.</param>
/// <param name="Letters">The group's letters that this request has read.</param>
/// <param name="Redriven">The records that are available again. 0 in a dry run, like the next three.</param>
/// <param name="Unfinished">The records that the group has yet to finish anyway.</param>
/// <param name="Deleted">The records that their topic does not have any more, or whose topic the group has left.</param>
/// <param name="RedrivenBefore">The letters that an earlier redrive has used. Their records are left alone.</param>
/// <param name="Rest">The letters that are left for the next request. Those written after the first one are not.</param>
public sealed record RedriveResult(
    bool DryRun,
    string DeadLetterTopic,
    long Letters,
    long Redriven,
    long Unfinished,
    long Deleted,
    long RedrivenBefore,
    IReadOnlyList<LetterRange> Rest
);
