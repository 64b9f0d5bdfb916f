namespace FlyMQ.Coordination.Groups;

/// <summary>The limits on the ids of groups.</summary>
public static class GroupIds
{
    /// <summary>
    /// The most characters of a new group's id. The shard keeps the id as long as the group, and each record has it.
    /// Groups that the log has already may have longer ones.
    /// </summary>
    public const int LongestNew = 255;

    public static string TooLong => $"A group id has at most {LongestNew} characters.";

    /// <summary>For a member of one kind that joins with the id of another.</summary>
    public static string TakenBy(Group other) =>
        $"A {other.Kind} group has this id. Choose another id, or delete that group.";
}
