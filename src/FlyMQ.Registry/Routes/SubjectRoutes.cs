using System.Text.Json.Nodes;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Routes;

/// <summary>The routes that list subjects and read their versions.</summary>
internal sealed class SubjectRoutes(RegistryStore store, SchemaAnswers answers, SchemaWork work)
{
    public IEnumerable<RegistryRoute> All =>
        [
            new("GET", "/subjects", SubjectsAsync),
            new("GET", "/schemas", SchemasAsync),
            new("GET", "/subjects/{subject}/versions", VersionsAsync),
            new("GET", "/subjects/{subject}/versions/{version}", VersionAsync),
            new("GET", "/subjects/{subject}/versions/{version}/schema", TextAsync),
            new("GET", "/subjects/{subject}/versions/{version}/referencedby", ReferrersAsync),
            new("GET", "/subjects/{subject}/metadata", ByMetadataAsync),
        ];

    /// <summary>The versions that the parameters <c>deleted</c> and <c>deletedOnly</c> ask for.</summary>
    private static IEnumerable<SchemaVersion> Shown(RegistryCall call, SubjectImage subject) =>
        call.Flag("deletedOnly") ? subject.Versions.Values.Where(version => version.IsDeleted)
        : call.Flag("deleted") ? subject.Versions.Values
        : subject.Live;

    private static IEnumerable<KeyValuePair<string, SubjectImage>> Listed(RegistryCall call, SchemaImage image)
    {
        var prefix = SubjectNames.WithoutContext(call.Parameter("subjectPrefix") ?? "");
        return image.Subjects.Where(subject =>
            subject.Key.StartsWith(prefix, StringComparison.Ordinal) && call.Rights.Sees(subject.Key)
        );
    }

    private static IEnumerable<SchemaVersion> VersionsOf(RegistryCall call, SchemaImage image) =>
        Shown(call, image.SubjectOf(call.Subject)) is var versions && versions.Any()
            ? versions
            : throw RegistryError.NoSubject(call.Subject);

    private async Task SubjectsAsync(RegistryCall call)
    {
        var subjects = Listed(call, await store.CurrentAsync(call.Cancellation).ConfigureAwait(false))
            .Where(subject =>
                Shown(call, subject.Value).Any() && !(call.Flag("deletedOnly") && subject.Value.Live.Any())
            );
        await call.Answer.ListAsync(call.Page(subjects.Select(subject => subject.Key))).ConfigureAwait(false);
    }

    private async Task SchemasAsync(RegistryCall call)
    {
        var image = await store.CurrentAsync(call.Cancellation).ConfigureAwait(false);
        var all = Listed(call, image)
            .SelectMany(
                subject =>
                    call.Flag("latestOnly") ? Shown(call, subject.Value).TakeLast(1) : Shown(call, subject.Value),
                (subject, version) => Tuple.Create(subject.Key, version)
            );
        await call
            .Answer.ListAsync(
                call.Page(all),
                (json, use) =>
                {
                    var (subject, version) = use;
                    json.WriteStartObject();
                    RegistryAnswer.WriteVersion(json, new(subject, version.Number));
                    json.WriteNumber("id", version.Id);
                    RegistryAnswer.WriteSchema(
                        json,
                        image.Schemas[version.Id],
                        StoredTexts.BytesOf(image.Schemas[version.Id])
                    );
                    if (version.IsDeleted)
                    {
                        json.WriteBoolean("deleted", true);
                    }

                    json.WriteEndObject();
                },
                use => SchemaAnswers.BytesOf(image.Schemas[use.Item2.Id])
            )
            .ConfigureAwait(false);
    }

    private async Task VersionsAsync(RegistryCall call)
    {
        call.Rights.Require(AclOperation.Describe, call.Subject);
        var versions = VersionsOf(call, await store.CurrentAsync(call.Cancellation).ConfigureAwait(false));
        await call.Answer.ListAsync(call.Page(versions.Select(version => version.Number))).ConfigureAwait(false);
    }

    private async Task VersionAsync(RegistryCall call)
    {
        var (image, version) = await FindAsync(call).ConfigureAwait(false);
        await answers.WholeAsync(call, image, version.Id, new(call.Subject, version.Number)).ConfigureAwait(false);
    }

    private async Task TextAsync(RegistryCall call)
    {
        var (image, version) = await FindAsync(call).ConfigureAwait(false);
        await answers.PlainAsync(call, image, version.Id).ConfigureAwait(false);
    }

    private async Task ReferrersAsync(RegistryCall call)
    {
        var (image, version) = await FindAsync(call).ConfigureAwait(false);
        var ids = image
            .ReferrersOf(new(call.Subject, version.Number))
            .Where(id =>
                image
                    .UsesOf(id)
                    .Any(use =>
                        (call.Flag("deleted") || !image.VersionOrNull(use)!.IsDeleted) && call.Rights.Sees(use.Subject)
                    )
            );
        await call.Answer.ListAsync(call.Page(ids)).ConfigureAwait(false);
    }

    /// <summary>The latest version whose metadata has all the properties that the parameters <c>key</c> and <c>value</c> give.</summary>
    private async Task ByMetadataAsync(RegistryCall call)
    {
        call.Rights.Require(AclOperation.Describe, call.Subject);
        var image = await store.CurrentAsync(call.Cancellation).ConfigureAwait(false);
        var (versions, wanted) = (
            VersionsOf(call, image),
            call.Parameters("key").Zip(call.Parameters("value")).ToList()
        );
        var found = await work.RunAsync(
                LargeTurn.SmallBytes,
                () => versions.Reverse().FirstOrDefault(Fits),
                call.Cancellation
            )
            .ConfigureAwait(false)
            ?? throw new RegistryError(RegistryError.SchemaNotFound, "No version has metadata with these properties.");
        await answers.WholeAsync(call, image, found.Id, new(call.Subject, found.Number)).ConfigureAwait(false);

        bool Fits(SchemaVersion version) =>
            image.Schemas[version.Id].Metadata is { } metadata
            && JsonText.Parse(metadata, Budget.ToParse())!["properties"] is JsonObject properties
            && wanted.TrueForAll(pair => JsonText.StringOf(properties[pair.First]) == pair.Second);
    }

    private async Task<(SchemaImage Image, SchemaVersion Version)> FindAsync(RegistryCall call)
    {
        var (subject, number) = (call.Subject, call.Version);
        var image = await store.CurrentAsync(call.Cancellation).ConfigureAwait(false);
        call.Rights.RequireVersion(image, new(subject, number ?? -1));
        return (
            image,
            VersionsOf(call, image).LastOrDefault(version => version.Number == (number ?? version.Number))
                ?? throw RegistryError.NoVersion(number)
        );
    }
}
