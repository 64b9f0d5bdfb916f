using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Formats;

/// <summary>The kinds of objects. A key ends in the name, and an object with a frame has the number.</summary>
internal enum ObjectKind : byte
{
    Data = 0,
    Index = 1,
    Page = 2,
    Manifest = 3,
    Catalog = 4,
}

/// <summary>The keys of one cluster's objects. Numbers have 20 digits, so that listings are in their order.</summary>
internal sealed class ObjectKeys(string prefix, Guid clusterId)
{
    private static readonly string[] Extensions = ["data", "index", "page", "manifest"];

    public string Catalogs { get; } = $"{Root(prefix, clusterId)}catalog/";

    public string Topics { get; } = $"{Root(prefix, clusterId)}topics/";

    public string Of(ObjectId catalog) => $"{Catalogs}{catalog.Version:D20}-{catalog.Random:N}";

    /// <param name="offset">The base of a range or a page, or the end of a manifest.</param>
    public string Of(TopicIdPartition partition, Offset offset, ObjectId id, ObjectKind kind) =>
        $"{Topics}{KafkaUuid.ToText(partition.TopicId)}/{partition.Partition}/"
        + $"{offset.Value:D20}-{id.Version}-{id.Random:N}.{Extensions[(int)kind]}";

    /// <summary>Null for a key that this release would not write.</summary>
    public ObjectId? CatalogOrNull(string key) =>
        key.StartsWith(Catalogs, StringComparison.Ordinal)
        && key[Catalogs.Length..].Split('-') is [var version, var random]
        && IdOrNull(version, random) is { } id
        && key == Of(id)
            ? id
            : null;

    /// <inheritdoc cref="CatalogOrNull"/>
    public (TopicIdPartition Partition, ObjectId Id)? OwnerOrNull(string key) =>
        key.StartsWith(Topics, StringComparison.Ordinal)
        && key[Topics.Length..].Split('/') is [var topic, var partition, var name]
        && name.Split('-', '.') is [_, var version, var random, var extension]
        && Extensions.Contains(extension)
        && KafkaUuid.TryParse(topic, out var topicId)
        && int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
        && IdOrNull(version, random) is { } id
            ? (new TopicIdPartition(topicId, index), id)
            : null;

    private static string Root(string prefix, Guid clusterId) =>
        $"{prefix.Trim('/')}/{KafkaUuid.ToText(clusterId)}/".TrimStart('/');

    private static ObjectId? IdOrNull(string version, string random) =>
        long.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && Guid.TryParseExact(random, "N", out var guid)
            ? new ObjectId(number, guid)
            : null;
}
