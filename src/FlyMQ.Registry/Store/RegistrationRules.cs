using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>Decides what a registration does, apart from compatibility. Pure.</summary>
internal static class RegistrationRules
{
    /// <summary>Whether a request brings its own id. Some clients write 0 where they have none.</summary>
    public static bool IsImport(RegistrySettings settings, SchemaRequest request) =>
        request.Id > 0 || (request.Id == 0 && settings.Mode == RegistrySettings.Import);

    /// <summary>The version that an import has added before, also if it is soft-deleted since; null if there is none.</summary>
    public static SchemaVersion? Imported(RegistrySettings settings, SchemaRequest request, Candidate candidate) =>
        settings
            .Image.SubjectOf(settings.Subject!)
            .Versions.Values.LastOrDefault(version =>
                version.Id == request.Id
                && (request.Version is { } number ? version.Number == number : !version.IsDeleted)
                && settings.Image.Schemas[version.Id].Fingerprint == candidate.Schema.Fingerprint
            );

    /// <summary>The command that adds the schema as a new version.</summary>
    /// <exception cref="RegistryError">The mode or the request does not allow it.</exception>
    public static RegisterSchema CommandFor(
        Guid id,
        RegistrySettings settings,
        SchemaRequest request,
        Candidate candidate,
        long maxBytes
    )
    {
        var (image, schema, isImport) = (settings.Image, candidate.Schema, IsImport(settings, request));
        settings.RequireWritable();
        if (isImport != (settings.Mode == RegistrySettings.Import))
        {
            throw NotPermitted(
                isImport
                    ? $"{settings} is not in import mode, so a request cannot bring an id."
                    : $"{settings} is in import mode, so a request needs an id."
            );
        }

        var versions = image.SubjectOf(settings.Subject!).Versions;
        var next = versions.Keys.LastOrDefault() + 1L;
        var number = isImport ? request.Version ?? next : next;
        if (number > int.MaxValue || versions.ContainsKey((int)number))
        {
            throw NotPermitted(
                $"{settings} cannot get version {number}: it has another schema or id under that number, or no number is left."
            );
        }

        if (isImport)
        {
            RequireFree(image, request, schema);
        }
        else
        {
            RequireNew(settings, request, candidate, number);
        }

        // Schemas of two formats can have one text, and so one MD5.
        schema = image.IsGuidTaken(schema) ? schema with { Guid = schema.Fingerprint } : schema;
        if (image.IsGuidTaken(schema))
        {
            // The state machine would have it judged again for ever.
            throw NotPermitted($"The guid {schema.Guid} belongs to another schema, which was imported with it.");
        }

        return new RegisterSchema(
            id,
            SchemaBasis.Of(image, settings.Subject, maxBytes),
            (int)number,
            schema,
            isImport ? request.Id : null
        );
    }

    private static void RequireFree(SchemaImage image, SchemaRequest request, StoredSchema schema)
    {
        if (image.Schemas.GetValueOrDefault(request.Id!.Value) is { } other && other.Fingerprint != schema.Fingerprint)
        {
            throw NotPermitted($"The id {request.Id} belongs to another schema.");
        }

        if (!image.Schemas.ContainsKey(request.Id.Value) && !image.Retired.Allows(request.Id.Value, schema.Fingerprint))
        {
            throw NotPermitted(
                image.Retired.Fingerprints.ContainsKey(request.Id.Value)
                    ? $"The id {request.Id} belonged to another schema, which was deleted permanently. Records and clients may still have it."
                    : $"The id {request.Id} may have belonged to another schema: the registry has forgotten which ids below {image.Retired.Floor} were deleted permanently."
            );
        }

        if (request.Guid is not null && image.IsGuidTaken(schema))
        {
            throw NotPermitted($"The guid {request.Guid} belongs to another schema.");
        }
    }

    private static void RequireNew(RegistrySettings settings, SchemaRequest request, Candidate candidate, long number)
    {
        if (candidate.FlawUnder(settings) is { } flaw)
        {
            throw new SchemaException(flaw);
        }

        if (request.Version is { } wanted && wanted != number)
        {
            throw new RegistryError(
                RegistryError.InvalidSchema,
                $"The request asks for version {wanted}, and the next version is {number}."
            );
        }

        if (
            candidate.Schema.References.FirstOrDefault(reference =>
                settings.Image.VersionOrNull(reference.Target)!.IsDeleted
            ) is
            { } deleted
        )
        {
            throw Candidate.NoTarget(deleted.Name, deleted.Target);
        }
    }

    private static RegistryError NotPermitted(string message) => new(RegistryError.NotPermitted, message);
}
