using System.Globalization;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Routes;

/// <summary>The routes that read a schema by its id or its guid.</summary>
internal sealed class IdRoutes(RegistryStore store, SchemaAnswers answers)
{
    public IEnumerable<RegistryRoute> All =>
        [
            new("GET", "/schemas/ids/{id}", ByIdAsync),
            new("GET", "/schemas/ids/{id}/schema", TextAsync),
            new("GET", "/schemas/ids/{id}/subjects", SubjectsAsync),
            new("GET", "/schemas/ids/{id}/versions", VersionsAsync),
            new("GET", "/schemas/guids/{guid}", ByGuidAsync),
            new("GET", "/schemas/types", call => call.Answer.ListAsync(SchemaFormats.All.Select(SchemaFormats.NameOf))),
        ];

    private static Func<SchemaImage, IEnumerable<int>> IdOf(RegistryCall call) =>
        image =>
            int.TryParse(call.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            && image.Schemas.ContainsKey(id)
                ? [id]
                : [];

    private static IEnumerable<SubjectVersion> UsesOf(RegistryCall call, SchemaImage image, int id) =>
        image
            .UsesOf(id)
            .Where(use =>
                (call.Flag("deleted") || !image.VersionOrNull(use)!.IsDeleted) && call.Rights.Sees(use.Subject)
            );

    private async Task ByIdAsync(RegistryCall call)
    {
        var (image, id) = await FindAsync(call, IdOf(call), store.Image).ConfigureAwait(false);
        await answers.WholeAsync(call, image, id, version: null).ConfigureAwait(false);
    }

    private async Task ByGuidAsync(RegistryCall call)
    {
        var (image, id) = await FindAsync(
                call,
                known => Guid.TryParse(call.Value, out var guid) ? known.IdsOfGuid(guid) : [],
                store.Image
            )
            .ConfigureAwait(false);
        await answers.WholeAsync(call, image, id, version: null).ConfigureAwait(false);
    }

    private async Task TextAsync(RegistryCall call)
    {
        var (image, id) = await FindAsync(call, IdOf(call), store.Image).ConfigureAwait(false);
        await answers.PlainAsync(call, image, id).ConfigureAwait(false);
    }

    private async Task SubjectsAsync(RegistryCall call)
    {
        var (image, id) = await FindAsync(call, IdOf(call), SchemaImage.Empty).ConfigureAwait(false);
        await call
            .Answer.ListAsync(call.Page(UsesOf(call, image, id).Select(use => use.Subject).Distinct()))
            .ConfigureAwait(false);
    }

    private async Task VersionsAsync(RegistryCall call)
    {
        var (image, id) = await FindAsync(call, IdOf(call), SchemaImage.Empty).ConfigureAwait(false);
        await call
            .Answer.ListAsync(call.Page(UsesOf(call, image, id)), static (json, use) =>
            {
                json.WriteStartObject();
                RegistryAnswer.WriteVersion(json, use);
                json.WriteEndObject();
            })
            .ConfigureAwait(false);
    }

    /// <summary>A refusal follows a read barrier, because another node may just have given the id, or have given it to a subject that the client sees.</summary>
    /// <param name="known">The image that may answer without one.</param>
    private async ValueTask<(SchemaImage Image, int Id)> FindAsync(
        RegistryCall call,
        Func<SchemaImage, IEnumerable<int>> idsIn,
        SchemaImage known
    )
    {
        SubjectNames.WithoutContext(call.Parameter("subject") ?? "");
        var image = idsIn(known).Any(id => call.Rights.SeesId(known, id))
            ? known
            : await store.CurrentAsync(call.Cancellation).ConfigureAwait(false);
        var found = idsIn(image).OrderBy(id => !call.Rights.SeesId(image, id)).Cast<int?>().FirstOrDefault()
            ?? throw new RegistryError(
                RegistryError.SchemaNotFound,
                $"Schema {SchemaException.Quote(call.Value)} not found."
            );
        call.Rights.RequireId(image, found);
        return (image, found);
    }
}
