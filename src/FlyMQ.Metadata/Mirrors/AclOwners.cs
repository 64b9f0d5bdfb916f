using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Keeps track of whose an access rule is: the operator's, a mirror's, or that of a deleted mirror.</summary>
public static class AclOwners
{
    /// <summary>Whether a source could revoke the rule.</summary>
    public static bool IsCopied(ClusterImage image, AclRule rule) =>
        IsTracked(image)
        && (image.LeftAcls.ContainsKey(rule) || image.Mirrors.Values.Any(mirror => mirror.Acls.Contains(rule)));

    /// <summary>The rules that go with a mirror. They stay if applications may have moved here.</summary>
    public static List<AclRule> EndingWith(ClusterImage image, MirrorImage mirror) =>
        !IsTracked(image) || mirror.IsPromoted || mirror.Ended.ContainsValue(MirrorEnd.Promoted)
            ? []
            : [.. mirror.Acls.Where(image.Acls.Contains)];

    /// <summary>The rules are the operator's from now on.</summary>
    public static void CreatedHere(ImageEdit edit, ImmutableArray<AclRule> rules)
    {
        if (IsTracked(edit.Image))
        {
            edit.SetLeftAcls(edit.Image.LeftAcls.RemoveRange(rules));
            foreach (var mirror in edit.Image.Mirrors.Values.Where(mirror => mirror.Acls.Overlaps(rules)))
            {
                edit.Put(mirror with { Acls = mirror.Acls.Except(rules) });
            }
        }
    }

    /// <summary>No running mirror brings the rules back. Its next round forgets those that its source lacks.</summary>
    public static void DeletedHere(ImageEdit edit, ImmutableArray<AclRule> rules)
    {
        var running = edit.Image.Mirrors.Values.Where(m => m is { IsPromoted: false, Settings.CopiesAcls: true });
        foreach (var mirror in IsTracked(edit.Image) ? running : [])
        {
            edit.Put(mirror with { Acls = mirror.Acls.Union(rules.Where(edit.Image.Acls.Contains)) });
        }
    }

    /// <summary>Takes away a mirror's rules about a deleted topic, because the next of its name may be this cluster's own.</summary>
    public static void EndWithTopic(ImageEdit edit, MirrorImage mirror, string topic)
    {
        var rules = mirror.Acls.Where(rule =>
            rule is { ResourceType: AclResourceType.Topic, Pattern: AclPatternType.Literal }
            && rule.ResourceName == topic
            && edit.Image.Acls.Contains(rule)
        );
        if (IsTracked(edit.Image) && rules.ToList() is [_, ..] ended)
        {
            ended.ForEach(edit.Remove);
            edit.Put(mirror with { Acls = mirror.Acls.Except(ended) });
        }
    }

    public static void EndWithMirror(ImageEdit edit, MirrorImage mirror)
    {
        if (IsTracked(edit.Image))
        {
            EndingWith(edit.Image, mirror).ForEach(edit.Remove);
            var left = mirror.Acls.Where(edit.Image.Acls.Contains);
            edit.SetLeftAcls(
                edit.Image.LeftAcls.SetItems(left.Select(rule => KeyValuePair.Create(rule, mirror.SourceClusterId)))
            );
        }
    }

    private static bool IsTracked(ClusterImage image) => MetadataVersions.Of(image) >= MetadataVersions.MirroredAccess;
}
