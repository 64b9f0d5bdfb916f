using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>Keeps the controller's <see cref="InheritedConfigs"/> in the image. The writer of catalogs owns it.</summary>
internal sealed class InheritedConfigsUpkeep(TierParts parts)
{
    // A node's file does not change while it runs.
    private (object? ForConfigs, ImmutableSortedDictionary<string, string> Values) _own;

    /// <summary>After a failure the next call proposes it again.</summary>
    public Task RunOnceAsync()
    {
        var image = parts.Image();
        if (image.Tiers is null || parts.Configs is null || MetadataVersions.Of(image) < MetadataVersions.Backups)
        {
            return Task.CompletedTask;
        }

        if (!ReferenceEquals(_own.ForConfigs, image.Configs))
        {
            _own = (image.Configs, InheritedConfigs.Of(parts.Configs, image));
        }

        return image.Tiers.Inherited?.SequenceEqual(_own.Values) == true
            ? Task.CompletedTask
            : parts.ProposeAsync(new NoteInheritedConfigs(parts.NewId(), _own.Values));
    }
}
