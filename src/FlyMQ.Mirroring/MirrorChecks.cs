using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Mirroring;

/// <summary>What the controller has found when it last compared a mirror with its source.</summary>
/// <param name="Groups">Those whose offsets follow.</param>
/// <param name="AnsweredAt">The timestamp of the last round that has copied all offsets. Null if there was none.</param>
public sealed record MirrorCheck(
    IReadOnlyList<MirrorFinding> Problems,
    IReadOnlyList<MirrorFinding> Notes,
    IReadOnlyList<string> Groups,
    long? AnsweredAt
)
{
    /// <summary>A partition has stopped, or there is a problem other than a busy cluster.</summary>
    public bool IsFailing { get; init; }

    public int ProblemCount => Problems.Count;
}

/// <summary>The checks of all mirrors, for status and metrics. Only the controller has any. Safe to use from any thread.</summary>
public sealed class MirrorChecks
{
    private ImmutableDictionary<Guid, MirrorCheck> _byMirror = [];
    private ImmutableDictionary<Guid, IReadOnlyList<(string Topic, long Records)>> _uncopied = [];

    public bool IsAnyFailing => Volatile.Read(ref _byMirror).Any(static mirror => mirror.Value.IsFailing);

    public MirrorCheck? Of(Guid mirror) => Volatile.Read(ref _byMirror).GetValueOrDefault(mirror);

    /// <summary>The records that a mirror's source has in promoted topics, and this cluster lacks.</summary>
    public IReadOnlyList<(string Topic, long Records)> UncopiedOf(Guid mirror) =>
        Volatile.Read(ref _uncopied).GetValueOrDefault(mirror) ?? [];

    public void SetUncopied(Guid mirror, IReadOnlyList<(string Topic, long Records)> topics) =>
        ImmutableInterlocked.Update(ref _uncopied, all =>
            topics.Count == 0 ? all.Remove(mirror) : all.SetItem(mirror, topics)
        );

    /// <param name="check">Null to forget it.</param>
    public void Set(Guid mirror, MirrorCheck? check) =>
        ImmutableInterlocked.Update(ref _byMirror, all =>
            check is null ? all.Remove(mirror) : all.SetItem(mirror, check)
        );
}
