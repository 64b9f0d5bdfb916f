using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Reading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Checks, registers, imports and deletes schemas, by the rules of the registry's own port.</summary>
internal static class SchemaChangeRoutes
{
    private static readonly QueryParameter Normalize =
            new("normalize", "Ignores the order of keys and fields.", "boolean"),
        Permanent =
            new("permanent", "Removes what is soft-deleted, so that its id cannot be read any more.", "boolean");

    public static void Map(IEndpointRouteBuilder api)
    {
        static RouteInfo WithSchema(AclOperation operation, params QueryParameter[] parameters) =>
            new(RouteRight.Subject(operation), parameters) { TakesLargeBody = true };

        var delete = RouteRight.Subject(AclOperation.Delete);
        api.MapPost("/subjects/{subject}/check", CheckAsync)
            .Declare(
                "Checks whether a schema may become a subject's next version",
                WithSchema(AclOperation.Describe, Normalize)
            );
        api.MapPost("/subjects/{subject}/versions", RegisterAsync)
            .Declare("Registers a schema", WithSchema(AclOperation.Write, Normalize));
        api.MapPost("/subjects/{subject}/import", ImportAsync)
            .Declare(
                "Adds a version with the number and id that it has in another registry",
                WithSchema(AclOperation.Write)
            );
        api.MapDelete("/subjects/{subject}", DeleteAsync)
            .Declare("Deletes all versions of a subject", delete, Permanent);
        api.MapDelete("/subjects/{subject}/versions/{version}", DeleteVersionAsync)
            .Declare("Deletes a version", delete, Permanent);
    }

    internal static async Task<SchemaCheck> CheckAsync(AdminCall call, NewSchema body)
    {
        var (caller, settings) = (CallerOf(call), await SettingsAsync(call));
        var (image, subject, registrations) = (settings.Image, call.Subject, call.Registry.Registrations);
        var candidate = await registrations.CandidateAsync(caller, await RequestAsync(call, settings, body), settings);
        var existing = await registrations.FindAsync(caller, candidate, settings);
        var problems = existing is null
            ? await registrations.CheckAsync(caller, candidate, settings, image.SubjectOf(subject).Live)
            : [];
        var latest = LatestOf(settings);
        var summary =
            existing is not null ? $"The subject {subject} has this schema already, as version {existing.Number}."
            : latest is null
                ? $"The schema is valid {SchemaFormats.NameOf((SchemaFormat)candidate.Schema.Format)}. The subject {subject} has no version to compare it with."
            : $"The schema {(problems.Count == 0 ? "fits" : "does not fit")} the subject {subject}, whose level is {settings.Level.Name}.";
        var diff = await call.Registry.Work.RunAsync(
            candidate.Schema.TextBytes + (latest?.TextBytes ?? 0),
            () => SchemaDiffs.Of(latest, candidate.Schema),
            call.Aborted
        );
        var obstacle = await registrations.ObstacleToCheckingAsync(caller, candidate, image);
        return new SchemaCheck(problems.Count == 0, $"{summary} {obstacle}".TrimEnd(), problems, diff);
    }

    internal static async Task<RegisteredSchema> RegisterAsync(AdminCall call, NewSchema body)
    {
        var settings = await SettingsAsync(call);
        var request = await RequestAsync(call, settings, body);
        var registration = await call.Registry.Registrations.RegisterAsync(CallerOf(call), request, settings);
        var (answer, latest) = (
            AnswerOf(call, registration),
            registration.Image.SubjectOf(call.Subject).Live.LastOrDefault()
        );
        return request.BringsAttachments && !registration.IsNew && latest?.Number > registration.Version.Number
            ? answer with
            {
                Summary =
                    $"{answer.Summary} The latest, version {latest.Number}, has another schema, and keeps its rules and metadata.",
            }
            : answer;
    }

    internal static async Task<RegisteredSchema> ImportAsync(AdminCall call, ImportSchema body)
    {
        call.Require(RouteRight.Cluster(AclOperation.Alter));
        if (body.Version < 1 || body.Id < 0)
        {
            throw ApiException.Bad("An import needs a version above 0, and an id that is not negative.");
        }

        var request = SchemaBodies.RequestOf(body);
        var caller = call.RegistryCaller with { IsImporting = true };
        return AnswerOf(
            call,
            await call.Registry.Registrations.RegisterAsync(caller, request, await SettingsAsync(call))
        );
    }

    internal static async Task<ChangeResult> DeleteAsync(AdminCall call)
    {
        var numbers = await call.Registry.Deletions.DeleteSubjectAsync(
            call.RegistryCaller,
            call.Subject,
            call.Flag(Permanent.Name)
        );
        return Deleted(
            call,
            $"The subject {call.Subject} with {numbers.Length} version{(numbers.Length == 1 ? "" : "s")}"
        );
    }

    internal static async Task<ChangeResult> DeleteVersionAsync(AdminCall call)
    {
        var number = await call.Registry.Deletions.DeleteVersionAsync(
            call.RegistryCaller,
            call.Subject,
            SchemaRoutes.NumberOf(call),
            call.Flag(Permanent.Name)
        );
        return Deleted(call, $"Version {number} of {call.Subject}");
    }

    private static ChangeResult Deleted(AdminCall call, string what) =>
        call.Changed(
            what,
            call.Flag(Permanent.Name)
                ? "deleted permanently. Without their schema, records cannot be read"
                : "soft-deleted. Its records stay readable"
        );

    private static RegistryCaller CallerOf(AdminCall call) =>
        call.RegistryCaller with
        {
            Normalizes = call.Flag(Normalize.Name),
        };

    private static async Task<RegistrySettings> SettingsAsync(AdminCall call) =>
        new(await call.Registry.Store.CurrentAsync(call.Aborted), call.Subject);

    private static StoredSchema? LatestOf(RegistrySettings settings) =>
        settings.Image.SubjectOf(settings.Subject!).Live.LastOrDefault() is { } latest
            ? settings.Image.Schemas[latest.Id]
            : null;

    private static async Task<SchemaRequest> RequestAsync(AdminCall call, RegistrySettings settings, NewSchema body)
    {
        var (request, latest) = (SchemaBodies.RequestOf(body), LatestOf(settings));
        SchemaLimits.RequireBytes(body.Schema.Length);
        // It also refuses what is no schema of the format that is named.
        var detected = await call.Registry.Work.RunAsync(
            body.Schema.Length,
            () => FormatDetection.Of(body.Schema),
            call.Aborted
        );
        var format = !string.IsNullOrEmpty(body.Type)
            ? request.Format
            : detected
                ?? (SchemaFormat?)latest?.Format
                ?? throw ApiException.Bad("This text can be Avro or JSON Schema. Name its type: AVRO or JSON.");
        return request with { Format = format, NamesFormat = true };
    }

    private static RegisteredSchema AnswerOf(AdminCall call, Registration registration)
    {
        var (_, (number, id, isDeleted), isNew) = registration;
        var isPlanned = isNew && call.DryRun;
        var summary = isPlanned
            ? $"The schema would be version {number} of {call.Subject}."
            : $"The schema is {(isNew ? "now" : "already")} version {number} of {call.Subject}, with the id {id}.";
        return new RegisteredSchema(call.DryRun, summary, number, isPlanned ? null : id, isNew, isDeleted);
    }
}
