using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Lists, shows and compares what the schema registry has.</summary>
internal static class SchemaRoutes
{
    private const int MaxReferrers = 100;

    public static void Map(IEndpointRouteBuilder api)
    {
        var (each, describe) = (
            RouteRight.Each(AclOperation.Describe, AclResourceType.Topic),
            RouteRight.Subject(AclOperation.Describe)
        );
        api.MapGet("/subjects", ListAsync)
            .Declare(
                "Lists the subjects of the schema registry",
                each,
                [.. Paging.Parameters, new("deleted", "Also those whose versions are all soft-deleted.", "boolean")]
            );
        api.MapGet("/subjects/{subject}", DescribeAsync).Declare("Describes a subject", describe);
        api.MapGet("/subjects/{subject}/versions", ListVersionsAsync)
            .Declare(
                "Lists a subject's versions, the newest first, with the soft-deleted ones",
                describe,
                Paging.Parameters
            );
        api.MapGet("/subjects/{subject}/versions/{version}", ShowAsync).Declare("Shows a version's schema", describe);
        api.MapGet("/subjects/{subject}/diff", CompareAsync)
            .Declare(
                "Compares two versions of a subject",
                describe,
                new("from", "A version; by default the one before to.", "integer"),
                new("to", "A version; by default the latest.", "integer")
            );
        api.MapGet("/schemas", ListAllAsync)
            .Declare(
                "Lists the versions of all subjects, with the soft-deleted ones",
                each,
                [.. Paging.Parameters, new("id", "Only the versions that have this schema.", "integer")]
            );
    }

    /// <summary>The version in the path; null for <c>latest</c>.</summary>
    public static int? NumberOf(AdminCall call) =>
        call.Name("version") is var text && text == "latest" ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number
        : throw ApiException.Bad($"The version {text} is not accepted. Accepted: 1 to {int.MaxValue}, latest");

    internal static async Task<Page<SubjectInfo>> ListAsync(AdminCall call)
    {
        var (image, withDeleted) = (await ImageAsync(call), call.Flag("deleted"));
        var names = image
            .Subjects.Where(subject => withDeleted || subject.Value.Versions.IsEmpty || subject.Value.Live.Any())
            .Select(subject => subject.Key)
            .Where(call.RegistryCaller.Rights.Sees);
        return call.PageOf(names, name => name).Map(name => InfoOf(call, image, name));
    }

    internal static async Task<SubjectInfo> DescribeAsync(AdminCall call) =>
        InfoOf(call, await ImageWithSubjectAsync(call), call.Subject);

    internal static async Task<Page<SchemaVersionInfo>> ListVersionsAsync(AdminCall call)
    {
        var (image, subject) = (await ImageWithSubjectAsync(call), call.Subject);
        return call.PageOf(
                image.SubjectOf(subject).Versions.Keys,
                number => Paging.Key(number).TrimStart('0'),
                number => Paging.Key(int.MaxValue - number)
            )
            .Map(number => InfoOf(image, new(subject, number)));
    }

    internal static async Task<Page<SchemaVersionInfo>> ListAllAsync(AdminCall call)
    {
        var (image, rights) = (await ImageAsync(call), call.RegistryCaller.Rights);
        var all = call.Number("id", 0, int.MaxValue) is { } id
            ? image.UsesOf(id)
            : image.Subjects.SelectMany(
                subject => subject.Value.Versions.Keys,
                (subject, number) => new SubjectVersion(subject.Key, number)
            );
        // No subject has a control character.
        return call.PageOf(
                all.Where(one => rights.Sees(one.Subject)),
                one => one.Subject,
                one => $"{one.Subject}\n{Paging.Key(one.Version)}"
            )
            .Map(one => InfoOf(image, one));
    }

    internal static async Task<SchemaDetail> ShowAsync(AdminCall call)
    {
        var (image, rights) = (await ImageWithSubjectAsync(call), call.RegistryCaller.Rights);
        var version = VersionOf(call, image, NumberOf(call));
        var (place, schema) = (new SubjectVersion(call.Subject, version.Number), image.Schemas[version.Id]);
        return new SchemaDetail(
            InfoOf(image, place),
            await call.Registry.Work.RunAsync(
                schema.TextBytes,
                () => string.Join('\n', SchemaDiffs.LinesOf(schema)),
                call.Aborted
            ),
            [.. schema.References.Select(one => new SchemaReference(one.Name, one.Target.Subject, one.Target.Version))],
            [
                .. image
                    .ReferrersOf(place)
                    .SelectMany(image.UsesOf)
                    .Where(use => rights.Sees(use.Subject))
                    .Take(MaxReferrers)
                    .Select(use => InfoOf(image, use)),
            ],
            schema.Metadata,
            schema.RuleSet
        );
    }

    internal static async Task<SchemaComparison> CompareAsync(AdminCall call)
    {
        var image = await ImageWithSubjectAsync(call);
        var to = VersionOf(call, image, call.Number("to", 1, int.MaxValue));
        var from = call.Number("from", 1, int.MaxValue) is { } number
            ? VersionOf(call, image, number)
            : image.SubjectOf(call.Subject).Live.LastOrDefault(version => version.Number < to.Number)
                ?? throw ApiException.Bad(
                    $"The subject {call.Subject} has no version before {to.Number} to compare it with."
                );
        var (before, after) = (image.Schemas[from.Id], image.Schemas[to.Id]);
        var options = Candidate.OptionsOf(new(image, call.Subject));
        return await call.Registry.Work.RunAsync(
            SchemaWork.TextBytesOf(image, before) + SchemaWork.TextBytesOf(image, after),
            () =>
            {
                var (old, next) = (SchemaWork.Parse(image, before), SchemaWork.Parse(image, after));
                return new SchemaComparison(
                    from.Number,
                    to.Number,
                    SchemaDiffs.Of(before, after),
                    ProblemsOf(next, old, options),
                    ProblemsOf(old, next, options)
                );
            },
            call.Aborted
        );
    }

    /// <summary>Without a quorum it is what this node knows, as for all that the API reads.</summary>
    internal static async Task<SchemaImage> ImageAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        return call.Registry.Store.Image;
    }

    private static async Task<SchemaImage> ImageWithSubjectAsync(AdminCall call) =>
        await ImageAsync(call) is var image && image.Subjects.ContainsKey(call.Subject)
            ? image
            : throw RegistryError.NoSubject(call.Subject);

    /// <param name="number">Null for the latest that is not soft-deleted.</param>
    private static SchemaVersion VersionOf(AdminCall call, SchemaImage image, int? number) =>
        (
            number is null
                ? image.SubjectOf(call.Subject).Live.LastOrDefault()
                : image.VersionOrNull(new(call.Subject, number.Value))
        )
        ?? throw new RegistryError(
            RegistryError.VersionNotFound,
            $"The subject {call.Subject} has no version {(number is null ? "that is not deleted" : number)}."
        );

    // The lines are worth seeing even then.
    private static List<string> ProblemsOf(ParsedSchema reader, ParsedSchema writer, ComparisonOptions options)
    {
        try
        {
            return [.. reader.ProblemsReading(writer, options).Select(problem => problem.ToString())];
        }
        catch (SchemaException tooComplex)
        {
            return [tooComplex.Message];
        }
    }

    private static SubjectInfo InfoOf(AdminCall call, SchemaImage image, string name)
    {
        var live = image.SubjectOf(name).Live.ToList();
        return new SubjectInfo(
            name,
            live.Count,
            image.SubjectOf(name).Versions.Count - live.Count,
            live is [.., var latest] ? InfoOf(image, new(name, latest.Number)) : null,
            SchemaSettingRoutes.InfoOf(new(image, name)),
            AdminCall.OperationNames(call.May(AclOperation.Describe, SubjectNames.ResourceOf(name)))
        );
    }

    private static SchemaVersionInfo InfoOf(SchemaImage image, SubjectVersion place)
    {
        var version = image.VersionOrNull(place)!;
        var schema = image.Schemas[version.Id];
        return new(
            place.Subject,
            place.Version,
            version.Id,
            schema.Guid.ToString(),
            SchemaFormats.NameOf((SchemaFormat)schema.Format),
            version.IsDeleted
        );
    }
}
