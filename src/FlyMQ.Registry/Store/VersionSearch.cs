using System.Globalization;
using System.Runtime.CompilerServices;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Registry.Store;

/// <summary>Finds the version of a subject that means what a request brings. Safe to call from any thread.</summary>
internal sealed class VersionSearch(SchemaWork work)
{
    // A stored schema is parsed for the first search that needs it. Its entry goes when no image has it any more.
    private readonly ConditionalWeakTable<StoredSchema, SchemaMeaning> _meanings = [];

    /// <returns>Null if there is none, or if the request changes the metadata or the rules of the latest.</returns>
    public async Task<SchemaVersion?> FindAsync(
        Candidate candidate,
        RegistrySettings settings,
        SearchPurpose purpose,
        CancellationToken cancellation
    )
    {
        var found = await AmongAllAsync(candidate, settings, purpose, cancellation).ConfigureAwait(false);
        if (found is null || purpose != SearchPurpose.Registration || !candidate.SetsLatest)
        {
            return found;
        }

        var latest = settings.Image.SubjectOf(settings.Subject!).Live.Last();
        var stored = settings.Image.Schemas[latest.Id];
        var meaning = await MeaningAsync(settings.Image, stored, cancellation).ConfigureAwait(false);
        var hasText = MayMean(candidate.Schema, stored) && meaning.Text is { } text && text == candidate.Meaning.Text;
        return !hasText ? found
            : meaning.Attached == candidate.Readings[^1].Attached ? latest
            : null;
    }

    /// <summary>
    /// Prefers a live version, then one with the metadata and rules as they were sent to one with the inherited ones, then
    /// the request's own spelling, then the newest.
    /// </summary>
    private async Task<SchemaVersion?> AmongAllAsync(
        Candidate candidate,
        RegistrySettings settings,
        SearchPurpose purpose,
        CancellationToken cancellation
    )
    {
        var image = settings.Image;
        var pairs =
            from version in image.SubjectOf(settings.Subject!).Versions.Values
            let stored = image.Schemas[version.Id]
            where (purpose == SearchPurpose.LookUpDeleted || !version.IsDeleted) && MayMean(candidate.Schema, stored)
            from reading in candidate.Readings.Index()
            let isExact = reading.Item.Fingerprint
                == (candidate.IsNormalized ? stored.NormalFingerprint : stored.Fingerprint)
            orderby version.IsDeleted, reading.Index, !isExact, version.Number descending
            select (version, stored, reading.Item.Attached, isExact);
        SchemaVersion? folded = null;
        foreach (var (version, stored, attached, isExact) in pairs)
        {
            if (isExact && stored.Format != (byte)SchemaFormat.Protobuf)
            {
                return version;
            }

            var meaning = await MeaningAsync(image, stored, cancellation).ConfigureAwait(false);
            if (!isExact && !(meaning.Attached == attached && IsSame(candidate.Meaning, meaning, version)))
            {
                continue;
            }

            // Java's deserializer counts the messages of the stored text, so a writer needs one that counts as it does.
            if (
                candidate.IsNormalized
                    ? !meaning.SpellsOutEntries
                    : meaning.SpellsOutEntries || !candidate.Meaning.SpellsOutEntries
            )
            {
                return version;
            }

            // A client that may not register has no other choice, and the index of a top-level message is the same.
            folded ??= purpose == SearchPurpose.Registration || candidate.IsNormalized ? null : version;
        }

        return folded;
    }

    /// <summary>A request may leave out a reference that it writes out, or that is built in. One that it names has to be there.</summary>
    private static bool MayMean(StoredSchema sent, StoredSchema stored) =>
        sent.Format == stored.Format
        && sent.References.All(stored.References.Contains)
        && stored.References.All(reference =>
            sent.Format == (byte)SchemaFormat.Avro
            || (sent.Format == (byte)SchemaFormat.Protobuf && BuiltInImports.Covers(reference.Name))
            || sent.References.Contains(reference)
        );

    private static bool IsSame(SchemaMeaning sent, SchemaMeaning stored, SchemaVersion version) =>
        sent.Text is not null
        && sent.Text == stored.Text
        && (
            sent.Number is null
            || sent.Number == (stored.Number ?? version.Number.ToString(CultureInfo.InvariantCulture))
        );

    /// <summary>Each version is a job of its own, so that others get their turns in between.</summary>
    private async ValueTask<SchemaMeaning> MeaningAsync(
        SchemaImage image,
        StoredSchema stored,
        CancellationToken cancellation
    ) =>
        _meanings.TryGetValue(stored, out var known)
            ? known
            : await work.RunAsync(
                    SchemaWork.TextBytesOf(image, stored),
                    () =>
                        _meanings.GetOrAdd(stored, _ =>
                            SchemaMeaning.Of(SchemaWork.Parse(image, stored), stored.Metadata, stored.RuleSet)
                        ),
                    cancellation
                )
                .ConfigureAwait(false);
}

public enum SearchPurpose
{
    /// <summary>The caller adds a version if there is none, or asks whether it could.</summary>
    Registration,
    LookUp,

    /// <summary>A look-up that includes the soft-deleted versions.</summary>
    LookUpDeleted,
}
