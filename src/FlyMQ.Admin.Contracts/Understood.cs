using System.Globalization;

namespace FlyMQ.Admin.Contracts;

/// <summary>The sentences in which previews say how they have read a position.</summary>
public static class Understood
{
    public const string NoChange = "Nothing changes.";

    public static string NewGroup(bool isDryRun) =>
        isDryRun ? "The group does not exist, and would be created." : "The group did not exist, and was created.";

    /// <param name="before">The position in words. Null for all records.</param>
    public static string Purge(string? before) =>
        before is null ? "This concerns all records." : $"This concerns the records before {before}.";

    /// <param name="to">The position in words. Null for a shift.</param>
    public static string Reset(ResetOffsets request, string? to, IEnumerable<OffsetMove> moves)
    {
        var outside = moves.Count(move =>
            (request.Offset ?? move.OldOffset + request.Shift ?? move.NewOffset) != move.NewOffset
        );
        var sentence = request.Shift is { } shift
            ? string.Create(CultureInfo.InvariantCulture, $"The offsets move by {shift:+0;-0}.")
            : $"The offsets move to {to}.";
        return outside switch
        {
            0 => sentence,
            1 => $"{sentence} That lies outside 1 partition, which gets its start or end instead.",
            _ => $"{sentence} That lies outside {outside} partitions, which get their start or end instead.",
        };
    }
}
