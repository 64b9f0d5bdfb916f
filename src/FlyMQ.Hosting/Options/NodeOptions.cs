using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>This node's place in the cluster.</summary>
public sealed record NodeOptions
{
    public int Id { get; init; } = NodeKeys.Id.Default;

    public string? Rack { get; init; } = NodeKeys.Rack.Default;

    internal static NodeOptions From(OptionValues values) => new() { Id = values.Get(NodeKeys.Id), Rack = values.Get(NodeKeys.Rack) };
}

internal static class NodeKeys
{
    public static readonly OptionSection Section = new("node", "This node's place in the cluster.");

    public static readonly OptionKey<int> Id = Section.Key(
        "id", Whole(0), 1, "This node's number, unique in the cluster. It must not change while the node has data.", "node.id");

    public static readonly OptionKey<string?> Rack = Section.Key(
        "rack", OptionalText("any text", _ => true), null, "The rack of this node. Replicas are spread over racks.", "broker.rack");
}
