using System.Text.Json.Nodes;

namespace FlyMQ.Compatibility.Clients;

/// <summary>
/// Consume, transform, produce. A member of <paramref name="Group"/> copies records to the same partition of
/// <paramref name="Output"/>, with their values in upper case. Each transaction has the member's offsets too. The
/// group's name is also the transactional id.
/// </summary>
/// <param name="Count">The client stops when it has committed so many records.</param>
internal sealed record Transformation(string Input, string Output, string Group, int Count)
{
    /// <summary>The most records in one transaction.</summary>
    public const int Size = 20;

    /// <summary>Every third transaction is aborted after its records are stored. The member reads them again.</summary>
    public const int AbortEvery = 3;

    public JsonObject ToJson() =>
        new()
        {
            ["input"] = Input,
            ["output"] = Output,
            ["group"] = Group,
            ["count"] = Count,
            ["size"] = Size,
            ["abortEvery"] = AbortEvery,
        };
}
