using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Control;
using FlyMQ.Registry;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>
/// Decides how the registry here becomes like that of a mirror's source. A subject that follows gets the source's versions
/// and settings. Any other keeps what it has, and gets the source's further schemas as soft-deleted versions, so that
/// their ids can be read. Pure; each object makes one plan.
/// </summary>
public sealed class SchemaRules(ClusterImage cluster, MirrorImage mirror, SchemaListing source, Findings findings)
{
    public const string IdTaken = "schema_id_taken",
        Refused = "schema_refused",
        SubjectDiffers = "subject_differs",
        Hidden = "schemas_hidden";

    private const string Global = FollowedSubjects.Global;

    /// <summary>References have at most 16 levels, to be taken down and built up.</summary>
    private const int MaxPasses = 4 * SchemaLimits.MaxReferenceLevels;

    private readonly List<SchemaStep> _steps = [];
    private readonly HashSet<string> _following = [];
    private SchemaImage _image = cluster.Schemas;

    /// <summary>Whether the plan only brings ids and subjects that this cluster has never had, and so undoes nothing.</summary>
    public bool OnlyAdds =>
        _steps.TrueForAll(step =>
            step is { Kind: SchemaStepKind.Put, Version.Id: var id }
                ? !cluster.Schemas.Schemas.ContainsKey(id) && !cluster.Schemas.Retired.Fingerprints.ContainsKey(id)
                : step.Kind == SchemaStepKind.Follow && !mirror.Subjects.Contains(step.Subject)
        );

    /// <summary>Also true if only the fingerprints differ, as those of two releases may.</summary>
    public static bool AreSame(StoredSchema one, StoredSchema other) =>
        one.Fingerprint == other.Fingerprint
        || (
            (one.Format, one.TextBytes, one.Metadata, one.RuleSet)
                == (other.Format, other.TextBytes, other.Metadata, other.RuleSet)
            && one.References.SequenceEqual(other.References)
            && StoredTexts.BytesOf(one).AsSpan().SequenceEqual(StoredTexts.BytesOf(other))
        );

    /// <returns>The steps in their order. None if an id is taken: that source may be another registry altogether.</returns>
    public List<SchemaStep> Plan()
    {
        findings.AddRange(source.Problems, source.Notes);
        if (HasTakenIds())
        {
            return [];
        }

        List<SchemaStep> wanted = [];
        foreach (var name in source.Subjects.Keys.Union(mirror.Subjects).Except([Global]).Order(StringComparer.Ordinal))
        {
            wanted.AddRange(Compare(name));
        }

        var left = TakeAll(wanted);
        TakeAll([
            .. left.Where(step => step.Kind == SchemaStepKind.Remove).SelectMany(s => Hide(s.Subject, s.Version!)),
        ]);
        KeepIdsReadable();
        foreach (var step in left.Where(step => step.Kind == SchemaStepKind.Put))
        {
            findings.Problem(
                Refused,
                $"Version {step.Version!.Number} of {step.Subject} is not copied. Its place, or that of a reference, has another schema here."
            );
        }

        FollowSettings();
        NoteLimits();
        return _steps;
    }

    /// <summary>A plan that makes the source's new ids readable, and changes nothing else. No id may be taken.</summary>
    public List<SchemaStep> PlanIds()
    {
        KeepIdsReadable();
        return _steps;
    }

    private bool HasTakenIds()
    {
        // Only records of this cluster's own topics can name an id that it has retired.
        var hasOwnRecords = cluster.Topics.Values.Any(topic => topic is { IsInternal: false, Mirror: null });
        var isAnyTaken = false;
        foreach (var (id, schema) in source.Schemas)
        {
            var own = _image.Schemas.GetValueOrDefault(id);
            var obstacle = own is not null
                ? AreSame(own, schema)
                    ? null
                    : $"The id {id} has another schema here, {PlaceOf(id)}. Delete that permanently"
                : _image.IsGuidTaken(schema)
                    ? $"The guid of the id {id} has another schema here, {PlaceOf(_image.IdsOfGuid(schema.Guid).First())}. Delete that permanently"
                    : hasOwnRecords && !_image.Retired.Allows(id, schema.Fingerprint)
                        ? $"The id {id} had another schema here, which records of this cluster's own topics may name. Delete those topics"
                        : null;
            if (obstacle is not null)
            {
                isAnyTaken = true;
                findings.Problem(
                    IdTaken,
                    $"{obstacle}, or leave the schemas out with --no-schemas. The source's records would be misread."
                );
            }
        }

        return isAnyTaken;
    }

    private string PlaceOf(int id) =>
        _image.UsesOf(id).Select(use => $"version {use.Version} of {use.Subject}").First();

    private List<SchemaStep> Compare(string name)
    {
        var (here, there) = (_image.SubjectOf(name), source.Subjects.GetValueOrDefault(name, SubjectImage.Empty));
        var isFollowed = mirror.Subjects.Contains(name);
        if (there.IsEmpty && source.Hidden > 0 && !here.Versions.Values.All(v => source.Retired.Contains(v.Id)))
        {
            return [];
        }

        var stale = here.Versions.Values.Where(v => there.Versions.GetValueOrDefault(v.Number)?.Id != v.Id).ToList();
        if (
            FollowedSubjects.IsOfOwnTopic(cluster, mirror, name)
            || (FollowedSubjects.MirrorOf(cluster, name) is { } other && other.Id != mirror.Id)
            || Differs()
        )
        {
            return isFollowed ? [new(SchemaStepKind.Release, name)] : [];
        }

        _following.Add(name);
        return
        [
            .. stale.SelectMany(v => MayGo(v) ? [new SchemaStep(SchemaStepKind.Remove, name, v)] : Hide(name, v)),
            .. there
                .Versions.Values.Where(v => here.Versions.GetValueOrDefault(v.Number) != v)
                .Select(v => Put(name, v)),
        ];

        // No record may lose its schema, unless it has at the source.
        bool MayGo(SchemaVersion version) =>
            (isFollowed || version.IsDeleted)
            && (source.Retired.Contains(version.Id) || source.Schemas.ContainsKey(version.Id));

        bool Differs()
        {
            var obstacle =
                stale.Find(v => !MayGo(v) && (there.Versions.ContainsKey(v.Number) || !(isFollowed || v.IsDeleted)))
                    is { } own
                    ? $"Its version {own.Number} is only here. Delete that permanently"
                : !isFollowed
                && here is { Versions.IsEmpty: true, Settings.IsEmpty: false }
                && !here.Settings.SequenceEqual(there.Settings)
                    ? "It has other settings here. Remove them"
                : null;
            if (obstacle is not null)
            {
                findings.Problem(SubjectDiffers, $"The subject {name} does not follow. {obstacle}.");
            }

            return obstacle is not null;
        }
    }

    private static IEnumerable<SchemaStep> Hide(string subject, SchemaVersion version) =>
        version.IsDeleted ? [] : [new(SchemaStepKind.Put, subject, version with { IsDeleted = true })];

    private SchemaStep Put(string subject, SchemaVersion version) =>
        new(SchemaStepKind.Put, subject, version)
        {
            Schema = cluster.Schemas.Schemas.GetValueOrDefault(version.Id) ?? source.Schemas[version.Id],
        };

    /// <summary>Takes each step as soon as it is possible, so that their order need not be known.</summary>
    /// <returns>Those that never are.</returns>
    private List<SchemaStep> TakeAll(List<SchemaStep> wanted)
    {
        // A schema that moves is added before it is removed, so that its id can be read all the time.
        wanted = [.. wanted.OrderBy(step => step.Kind).ThenBy(step => step.Version?.Id)];
        for (var (pass, before) = (0, -1); pass < MaxPasses && wanted.Count != before; pass++)
        {
            before = wanted.Count;
            wanted = wanted.FindAll(step => !TryTake(step));
        }

        return wanted;
    }

    private bool TryTake(SchemaStep step)
    {
        if (step.TryOn(_image, revision: 0) is not { } after)
        {
            return false;
        }

        _image = after;
        _steps.Add(step);
        return true;
    }

    /// <summary>Adds the schemas that no subject which follows has brought. One that was deleted here stays deleted.</summary>
    private void KeepIdsReadable()
    {
        var lacking = (
            from subject in source.Subjects
            from version in subject.Value.Versions.Values
            where !_image.Schemas.ContainsKey(version.Id) && !_image.Retired.Fingerprints.ContainsKey(version.Id)
            select Put(subject.Key, version with { IsDeleted = true })
        ).ToList();
        // A reference names its target's place, so a version takes its own number if that is free.
        var targets =
            from reference in source.Schemas.Values.SelectMany(schema => schema.References)
            let version = source
                .Subjects.GetValueOrDefault(reference.Target.Subject)
                ?.Versions.GetValueOrDefault(reference.Target.Version)
            where version is not null && _image.VersionOrNull(reference.Target) is null
            select Put(reference.Target.Subject, version with { IsDeleted = true });
        List<SchemaStep> wanted = [.. lacking.Concat(targets).DistinctBy(step => (step.Subject, step.Version!.Number))];
        wanted.RemoveAll(step =>
            _following.Contains(step.Subject) && _image.VersionOrNull(new(step.Subject, step.Version!.Number)) is null
        );
        foreach (var step in TakeAll(wanted).Where(step => !_image.Schemas.ContainsKey(step.Version!.Id)))
        {
            var last = Math.Max(
                _image.SubjectOf(step.Subject).Versions.Keys.LastOrDefault(),
                source.Subjects[step.Subject].Versions.Keys.Last()
            );
            if (last == int.MaxValue || !TryTake(step with { Version = step.Version! with { Number = last + 1 } }))
            {
                findings.Problem(
                    Refused,
                    $"The schema {step.Version!.Id} of {step.Subject} is not copied. It refers to a version that has another schema here."
                );
            }
        }
    }

    private void FollowSettings()
    {
        foreach (var name in _following.Order(StringComparer.Ordinal))
        {
            var (here, there) = (_image.SubjectOf(name), source.Subjects.GetValueOrDefault(name));
            Follow(name, here.Settings, there?.Settings ?? ClusterImage.NoConfigs);
            if (there is null && here.Versions.IsEmpty)
            {
                TryTake(new(SchemaStepKind.Release, name));
            }
        }

        if (source.Subjects.GetValueOrDefault(Global)?.Settings.Remove(RegistrySettings.ModeKey) is not { } wanted)
        {
            return;
        }

        wanted = wanted.AddRange(_image.Settings.Where(setting => setting.Key == RegistrySettings.ModeKey));
        var owner = FollowedSubjects.MirrorOf(cluster, Global)?.Id;
        var hasOwn = _image.Subjects.Any(s => !_following.Contains(s.Key) && s.Value.Live.Any());
        if (owner == mirror.Id || (owner is null && !hasOwn))
        {
            Follow(Global, _image.Settings, wanted);
        }
        else if (
            new RegistrySettings(_image, Subject: null) is var own
            && !own.HoldsLike(own with { Image = _image.WithSettings(null, wanted, 0) })
        )
        {
            findings.Note(
                "schema_setting_left_out",
                "The source's registry has other global settings. They are not copied, because other subjects here have these."
            );
        }
    }

    private void Follow(
        string name,
        ImmutableSortedDictionary<string, string> here,
        ImmutableSortedDictionary<string, string> wanted
    )
    {
        var (isFollowed, isSame) = (mirror.Subjects.Contains(name), here.SequenceEqual(wanted));
        if (!isFollowed && !isSame && !here.IsEmpty)
        {
            var whose = name == Global ? "The registry's global settings" : $"The settings of the subject {name}";
            findings.Note("schema_setting_replaced", $"{whose} are replaced by the source's.");
        }

        if (!isFollowed || !isSame)
        {
            TryTake(new(SchemaStepKind.Follow, name) { Settings = wanted });
        }
    }

    private void NoteLimits()
    {
        if (source.Hidden > 0)
        {
            findings.Note(
                Hidden,
                $"The source hides {source.Hidden} of its subjects from the mirror's user, and those do not follow. "
                    + "One that is not named after a topic needs Describe on the topics with the prefix subject:."
            );
        }

        var ahead = _image.Schemas.Keys.Where(id => id >= source.NextId && !source.Schemas.ContainsKey(id));
        if (ahead.Where(id => ReserveSchemaIds.IsNear(id, source.NextId)).Take(1).ToList() is [var first])
        {
            findings.Note(
                "schema_ids_overlap",
                $"The source has yet to give the id {first}, which is that of {PlaceOf(first)} here. Records wait once it gives that to another schema."
            );
        }
    }
}
