namespace FlyMQ.Security.Audit;

/// <summary>Something that happened. The trail adds time, id and place in the chain. It cuts long texts, but writes an administrative change whole.</summary>
/// <param name="Type">One of the types in docs/audit.md.</param>
/// <param name="Origin">The client that caused it.</param>
/// <param name="Resource">Type and name as Kafka writes them: <c>Topic:orders</c>, <c>User:alice</c>, <c>Cluster:kafka-cluster</c>.</param>
/// <param name="Action">Kafka's name of the operation on the resource: <c>Create</c>, <c>Alter</c>, <c>Read</c>. For a login, <c>Authenticate</c>.</param>
/// <param name="Result">How it ended.</param>
public sealed record AuditEvent(AuditType Type, AuditOrigin Origin, string Resource, string Action, AuditResult Result = AuditResult.Success)
{
    /// <summary>A refused request names this many of its changes, and no further one once they have this many characters. Thousands of such events may wait.</summary>
    private const int MaxRefusedChanges = 16, MaxRefusedCharacters = 1024;

    /// <summary>The SASL mechanism, or <c>SSL</c> for a client certificate.</summary>
    public string? Mechanism { get; init; }

    /// <summary>The name of the request. It is the origin's, unless an event gives another one.</summary>
    public string? Api { get; init; } = Origin.Api;

    /// <summary>The reason why it failed, as the client was told.</summary>
    public string? Error { get; init; }

    public IReadOnlyList<AuditChange> Changes { get; init; } = [];

    /// <summary>Further details of the trail's own events, in order.</summary>
    internal IReadOnlyList<KeyValuePair<string, string>> Notes { get; init; } = [];

    /// <summary>The place of this line among those of its event, from 1. Null for an event that has one line.</summary>
    internal (int Number, int Of)? Part { get; init; }

    /// <summary>The same event with its first changes and the number of the others, for a request that was refused. It changed nothing, and its event waits without room of its own.</summary>
    internal AuditEvent WithFewChanges()
    {
        var named = 0;
        for (var characters = 0L; named < Math.Min(Changes.Count, MaxRefusedChanges) && characters < MaxRefusedCharacters; named++)
        {
            characters += (long)Changes[named].Key.Length + (Changes[named].Old?.Length ?? 0) + (Changes[named].New?.Length ?? 0);
        }

        return named == Changes.Count ? this : this with { Changes = [.. Changes.Take(named), new AuditChange($"and {Changes.Count - named} more", null, null)] };
    }

    /// <summary>The same event with the texts that the trail will have. Thousands may wait, and clients choose their texts.</summary>
    internal AuditEvent WithShortTexts() => new(
        Type,
        Origin.WithShortTexts(),
        ShortText.Of(Resource),
        ShortText.Of(Action),
        Result)
    {
        Mechanism = ShortText.Of(Mechanism),
        Api = ShortText.Of(Api),
        Error = ShortText.Of(Error),
        Changes = Changes.Count == 0 ? [] : [.. Changes.Select(static c => new AuditChange(ShortText.Of(c.Key), ShortText.Of(c.Old), ShortText.Of(c.New)))],
        Notes = Notes,
    };
}
