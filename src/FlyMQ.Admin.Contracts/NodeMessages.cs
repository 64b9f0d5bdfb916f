using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="Logger">A category of log lines, or <c>root</c> for all that have no level of their own.</param>
/// <param name="Level">The least serious lines that are written, in the words of <c>logging.level</c>.</param>
public sealed record LogLevelInfo(string Logger, string Level);

/// <param name="Levels">Loggers and their new levels. With null a logger follows <c>root</c> again.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ChangeLogLevels(IReadOnlyDictionary<string, string?> Levels);

/// <summary>Gives partitions back to their preferred leaders, which are their first replicas.</summary>
/// <param name="Topics">Topics with their partitions, or with null for all of them. Null for all topics.</param>
/// <param name="Unclean">Gives offline partitions to any replica that runs instead. That may lose records.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record HoldElection(
    IReadOnlyDictionary<string, IReadOnlyList<int>?>? Topics = null,
    bool Unclean = false
);

/// <param name="Partitions">Those that needed an election.</param>
public sealed record ElectionResult(bool DryRun, string Summary, IReadOnlyList<PartitionElection> Partitions)
{
    /// <summary>True if no partition needs an election.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchanged { get; init; }
}

/// <param name="OldLeader">Null if the partition was offline.</param>
/// <param name="Leader">Null if it still is.</param>
/// <param name="Error">Kafka's name of the reason why nobody was elected.</param>
/// <param name="Message">That reason, for a person.</param>
public sealed record PartitionElection(
    string Topic,
    int Partition,
    int? OldLeader,
    int? Leader,
    string? Error = null,
    string? Message = null
);
