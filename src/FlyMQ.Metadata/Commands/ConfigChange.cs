using System.Collections.Immutable;
using System.Text;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Metadata.Commands;

/// <summary>The operations of IncrementalAlterConfigs (KIP-339); the numbers are the protocol's.</summary>
public enum ConfigOperation : sbyte
{
    Set = 0,
    Delete = 1,
    Append = 2,
    Subtract = 3,
}

/// <summary>One key's change.</summary>
/// <param name="ListDefault">For append and subtract: the list they start from while nothing is set. It is part of the command, so that neither a release's defaults
/// nor a node's configuration file decide what a command means.</param>
public sealed record ConfigEntryChange(string Key, ConfigOperation Operation, string? Value, string? ListDefault = null);

/// <summary>The changes of one resource; with <paramref name="ReplaceAll"/> (AlterConfigs) what is not named here is unset.</summary>
public sealed record ConfigChange(ConfigResource Resource, bool ReplaceAll, ImmutableArray<ConfigEntryChange> Entries)
{
    /// <summary>The overrides after this change. Used to validate before proposing, and to apply.</summary>
    public ImmutableSortedDictionary<string, string> ApplyTo(ImmutableSortedDictionary<string, string> current)
    {
        var configs = (ReplaceAll ? ClusterImage.NoConfigs : current).ToBuilder();
        foreach (var entry in Entries)
        {
            switch (entry.Operation)
            {
                case ConfigOperation.Set when entry.Value is not null:
                    configs[entry.Key] = entry.Value;
                    break;
                case ConfigOperation.Append or ConfigOperation.Subtract:
                    configs[entry.Key] = Changed(configs.GetValueOrDefault(entry.Key, entry.ListDefault ?? ""), entry.Value ?? "", appends: entry.Operation == ConfigOperation.Append);
                    break;
                default:
                    configs.Remove(entry.Key);
                    break;
            }
        }

        return configs.ToImmutable();
    }

    // The stored list may have 10,000 elements while the change has one, so only the change is split into strings.
    private static string Changed(string list, string change, bool appends)
    {
        var elements = ConfigValues.List(change);
        var named = elements.ToHashSet(StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();
        var changed = new StringBuilder(list.Length);
        foreach (var range in list.AsSpan().Split(','))
        {
            var element = list.AsSpan(range).Trim();
            // APPEND keeps an element that the change names, and need not add it again. SUBTRACT drops it.
            var isNamed = appends ? named.Remove(element) : named.Contains(element);
            if (!element.IsEmpty && (appends || !isNamed))
            {
                Add(element);
            }
        }

        foreach (var element in elements)
        {
            if (appends && named.Remove(element))
            {
                Add(element);
            }
        }

        return changed.ToString();

        void Add(ReadOnlySpan<char> element) => changed.Append(changed.Length > 0 ? "," : "").Append(element);
    }
}
