using FlyMQ.Metadata.Commands;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Remembers what a mirror has copied of a group's keys, so that it can tell which were changed here. Pure.</summary>
public static class MirroredGroupKeys
{
    /// <summary>It is stored with the group's keys, and is in no table.</summary>
    public const string Key = "flymq.mirror.copied";

    public static Dictionary<string, string> CopiedOf(IReadOnlyDictionary<string, string> keys) =>
        keys.GetValueOrDefault(Key, "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(pair => pair.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => Uri.UnescapeDataString(pair[1]));

    /// <returns>Null for no keys.</returns>
    public static string? TextOf(IReadOnlyDictionary<string, string> copied) =>
        copied.Count == 0
            ? null
            : string.Join(
                ' ',
                copied
                    .OrderBy(k => k.Key, StringComparer.Ordinal)
                    .Select(k => $"{k.Key}={Uri.EscapeDataString(k.Value)}")
            );

    /// <summary>Keeps the memory through a change that replaces all keys. Otherwise those that it removes would come back.</summary>
    public static ConfigChange Keeping(ConfigChange change, ClusterImage image) =>
        change is { ReplaceAll: true, Resource.Type: ConfigResourceType.Group }
        && image.ConfigsOf(change.Resource).TryGetValue(Key, out var copied)
            ? change with
            {
                Entries = change.Entries.Add(new ConfigEntryChange(Key, ConfigOperation.Set, copied)),
            }
            : change;
}
