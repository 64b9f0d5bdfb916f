using System.Collections.Immutable;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>Changes configurations, each resource for itself. Keys and values were checked by the proposer. Here a topic may be missing, or the configurations may have become too large.</summary>
public sealed record AlterConfigs(Guid Id, ImmutableArray<ConfigChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.AlterConfigs;

    internal override void Write(MetadataWriter writer) => writer.List(Changes, static (w, change) =>
    {
        w.Int((sbyte)change.Resource.Type);
        w.Text(change.Resource.Name);
        w.Bool(change.ReplaceAll);
        w.List(change.Entries, static (w, entry) =>
        {
            w.Text(entry.Key);
            w.Int((sbyte)entry.Operation);
            w.Text(entry.Value);
            w.Text(entry.ListDefault);
        });
    });

    internal static AlterConfigs Read(Guid id, ref MetadataReader reader) => new(id, reader.List(static (ref MetadataReader r) => new ConfigChange(
        new ConfigResource((ConfigResourceType)r.Int(), r.Text()),
        r.Bool(),
        r.List(static (ref MetadataReader r) => new ConfigEntryChange(r.Text(), (ConfigOperation)r.Int(), r.TextOrNull(), r.TextOrNull())))));

    internal override CommandResult Apply(ImageEdit edit) => CommandResult.Ok with { Items = [.. Changes.Select(c => Alter(edit, c, Limits))] };

    private static CommandItem Alter(ImageEdit edit, ConfigChange change, ImageLimits limits)
    {
        var resource = change.Resource;
        if (resource.Type == ConfigResourceType.Topic && edit.Image.TopicOrNull(resource.Name) is null)
        {
            return new CommandItem(resource.Name, Guid.Empty, -1, ErrorCode.UnknownTopicOrPartition);
        }

        var (before, subscriptions) = (edit.Image.ConfigsOf(resource), edit.Image.Subscriptions);
        var after = change.ApplyTo(before);
        if ((limits.RefusalOfConfigs(edit.Image, resource, after) ?? limits.RefusalOfSubscriptions(subscriptions, subscriptions.With(resource, before, after))) is var (error, message))
        {
            return new CommandItem(resource.Name, Guid.Empty, -1, error, message);
        }

        // The proposer may not have seen that tiering was switched on.
        if (resource.Type == ConfigResourceType.Topic && TieringConfigs.ProblemOfSwitchingOff(before, after) is { } problem)
        {
            return new CommandItem(resource.Name, Guid.Empty, -1, ErrorCode.InvalidConfig, problem);
        }

        edit.SetConfigs(resource, after);
        return new CommandItem(resource.Name, Guid.Empty, -1, ErrorCode.None);
    }
}
