using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Formats;

/// <summary>The kinds of objects. A key ends in the name, and an object with a frame has the number.</summary>
public enum ObjectKind : byte
{
    Data = 0,
    Index = 1,
    Page = 2,
    Manifest = 3,
    Catalog = 4,
    Groups = 5,
}

/// <summary>The keys of one cluster's objects. Numbers have 20 digits, so that listings are in their order.</summary>
/// <param name="root">The beginning of all of them, with its last slash.</param>
public sealed class ObjectKeys(string root)
{
    private static readonly string[] Extensions = ["data", "index", "page", "manifest"];

    public ObjectKeys(string prefix, Guid clusterId)
        : this($"{prefix.Trim('/')}/{KafkaUuid.ToText(clusterId)}/".TrimStart('/')) { }

    public string Root => root;

    public string Catalogs { get; } = $"{root}catalog/";

    public string Groups { get; } = $"{root}groups/";

    public string Topics { get; } = $"{root}topics/";

    public string FolderOf(TopicIdPartition partition) =>
        $"{Topics}{KafkaUuid.ToText(partition.TopicId)}/{partition.Partition}/";

    public string Of(GroupsId groups) =>
        $"{Groups}{groups.Shard}/{groups.Id.Version:D20}-{groups.Offset.Value:D20}-{groups.Id.Random:N}";

    public string Of(ObjectId catalog) => $"{Catalogs}{catalog.Version:D20}-{catalog.Random:N}";

    /// <param name="offset">The base of a range or a page, or the end of a manifest.</param>
    public string Of(TopicIdPartition partition, Offset offset, ObjectId id, ObjectKind kind) =>
        $"{FolderOf(partition)}{offset.Value:D20}-{id.Version}-{id.Random:N}.{Extensions[(int)kind]}";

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

    /// <inheritdoc cref="CatalogOrNull"/>
    public GroupsId? GroupsOrNull(string key) =>
        key.StartsWith(Groups, StringComparison.Ordinal)
        && key[Groups.Length..].Split('/', '-') is [var shard, var version, var offset, var random]
        && int.TryParse(shard, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
        && long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var end)
        && IdOrNull(version, random) is { } id
        && new GroupsId(index, id, new Offset(end)) is var groups
        && key == Of(groups)
            ? groups
            : null;

    private static ObjectId? IdOrNull(string version, string random) =>
        long.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && Guid.TryParseExact(random, "N", out var guid)
            ? new ObjectId(number, guid)
            : null;
}
