using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>
/// A record that was read. A key or value is text if its bytes are UTF-8, and otherwise base64, which its
/// <c>_encoding</c> field then says. <see cref="RecordBytes"/> converts both ways.
/// </summary>
/// <param name="Timestamp">Milliseconds since 1970; -1 if the record has none.</param>
/// <param name="ValueBytes">The size of the whole value.</param>
/// <param name="Truncated">True if <c>max_value_bytes</c> has cut the value. Such a record cannot be produced.</param>
public sealed record RecordInfo(
    int Partition,
    long Offset,
    long Timestamp,
    string? Key,
    string? Value,
    IReadOnlyList<HeaderInfo> Headers,
    int ValueBytes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? KeyEncoding = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ValueEncoding = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Truncated = false
)
{
    /// <summary>With <c>decode</c>: the key as a text of JSON, if it names a schema and fits it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyJson { get; init; }

    /// <summary>With <c>decode</c>: the id of that schema, if the registry has it and the user may read it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? KeySchemaId { get; init; }

    /// <summary>With <c>decode</c>: the full name of its message, if that schema is one of Protobuf.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyMessage { get; init; }

    /// <summary>With <c>decode</c>: the reason why a key that names a schema is not decoded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyError { get; init; }

    /// <summary>Like <see cref="KeyJson"/>. It is cut by <c>max_value_bytes</c> too.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ValueJson { get; init; }

    /// <summary>Like <see cref="KeySchemaId"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? ValueSchemaId { get; init; }

    /// <summary>Like <see cref="KeyMessage"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ValueMessage { get; init; }

    /// <summary>Like <see cref="KeyError"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ValueError { get; init; }
}

public sealed record HeaderInfo(
    string Key,
    string? Value = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? KeyEncoding = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ValueEncoding = null
);

/// <param name="Next">The <c>cursor</c> that continues after these records. At the end it waits for new ones.</param>
/// <param name="End">True if nothing is left to read at present. A search may return no records before its end.</param>
/// <param name="Follow">With <c>order=desc</c>: the cursor for <c>order=asc</c> that gives the records newer than the first page.</param>
/// <param name="ScannedRecords">The records that this page has gone past. The next page counts none of them again.</param>
/// <param name="Remaining">The offsets that are left to read. An offline partition counts as one.</param>
public sealed record RecordPage(
    IReadOnlyList<RecordInfo> Records,
    string Next,
    bool End,
    string? Follow,
    long ScannedRecords,
    long ScannedBytes,
    long Remaining
)
{
    /// <summary>On the first page: how a time or an age in <c>from</c> and <c>until</c> was read, as a sentence.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Understood { get; init; }

    /// <summary>The partitions that the page lacks because they have no leader. <see cref="Next"/> keeps their places.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? OfflinePartitions { get; init; }
}

/// <summary>A record to produce. The JSON of a <see cref="RecordInfo"/> is accepted as it is.</summary>
/// <param name="Partition">Null to choose by the key's hash.</param>
/// <param name="Timestamp">Null for now.</param>
/// <param name="Offset">Ignored, as is <paramref name="ValueBytes"/>.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record NewRecord(
    string? Key = null,
    string? Value = null,
    IReadOnlyList<HeaderInfo>? Headers = null,
    int? Partition = null,
    long? Timestamp = null,
    string? KeyEncoding = null,
    string? ValueEncoding = null,
    bool Truncated = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Offset = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? ValueBytes = null
);

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ProduceRecords(IReadOnlyList<NewRecord> Records);

/// <param name="Records">The first records of the request, ready to be produced. Without an error, send the others again.</param>
public sealed record EncodedRecords(IReadOnlyList<NewRecord> Records)
{
    /// <summary>The reason why the next record does not fit its schema.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Error { get; init; }

    /// <summary>The values' schema takes nothing but objects. So an array of them is several values.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesOnlyObjects { get; init; }
}

/// <param name="Failed">The records that have an error. If all have one, the answer is an error instead.</param>
/// <param name="Records">One for each record of the request, in its order.</param>
public sealed record ProduceResult(bool DryRun, int Failed, IReadOnlyList<ProducedRecord> Records);

/// <param name="Offset">Null in a dry run, and after an error.</param>
public sealed record ProducedRecord(
    int Partition,
    long? Offset,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Error = null
);
