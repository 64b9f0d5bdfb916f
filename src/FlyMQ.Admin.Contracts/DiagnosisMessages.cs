namespace FlyMQ.Admin.Contracts;

/// <summary>Why a group is late.</summary>
/// <param name="Status">
/// <c>late</c> if there is a cause. Otherwise <c>ok</c>, <c>catching_up</c>, or <c>unclear</c> if it is too early to tell.
/// </param>
/// <param name="Summary">One sentence: the first cause, or why there is none.</param>
/// <param name="Causes">The one to mend first comes first.</param>
/// <param name="Warnings">Troubles that do not make the group late, such as records that retention will take.</param>
public sealed record GroupDiagnosis(
    string Group,
    string Status,
    string Summary,
    IReadOnlyList<Finding> Causes,
    IReadOnlyList<Finding> Warnings,
    IReadOnlyList<int> MissingNodes
);

/// <param name="Reason">A code that does not change between versions, such as <c>stuck_record</c>.</param>
/// <param name="Summary">One sentence.</param>
public sealed record Finding(string Reason, string Summary, IReadOnlyList<string> Evidence, string NextStep)
{
    /// <summary>Commands for the next step, quoted for a POSIX shell.</summary>
    public IReadOnlyList<string> Commands { get; init; } = [];

    /// <summary>The record that the finding is about; null if there is none.</summary>
    public RecordPlace? Record { get; init; }

    /// <summary>For <c>stuck_record</c>: the bad record lies between <see cref="Record"/> and this offset.</summary>
    public long? LastOffset { get; init; }

    /// <summary>For <c>retention</c>: when unread records may be deleted, if the group keeps its pace.</summary>
    public DateTimeOffset? Deadline { get; init; }
}

public sealed record RecordPlace(string Topic, int Partition, long Offset);
