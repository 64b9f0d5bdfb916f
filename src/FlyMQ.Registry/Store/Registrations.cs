using System.Globalization;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.RecordChecks;
using FlyMQ.Registry.Routes;
using FlyMQ.Schemas;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Store;

/// <summary>Registers schemas, looks them up and checks them. The caller has demanded the right on the subject.</summary>
public sealed class Registrations(RegistryStore store, SchemaWork work)
{
    private readonly VersionSearch _search = new(work);

    /// <param name="settings">Those of the subject, in an image from <see cref="RegistryStore.CurrentAsync"/>.</param>
    /// <exception cref="RegistryError">The registration is refused.</exception>
    /// <exception cref="SchemaException">The schema is not valid.</exception>
    public async Task<Registration> RegisterAsync(
        RegistryCaller caller,
        SchemaRequest request,
        RegistrySettings settings
    )
    {
        settings = settings with { IsImporting = caller.IsImporting };
        var candidate = await CandidateAsync(caller, request, settings).ConfigureAwait(false);
        // Producers register their schema at each start. That takes no turn, and writes nothing.
        return await ExistingAsync(caller, request, candidate, settings).ConfigureAwait(false) is { } existing
            ? new(settings.Image, existing, IsNew: false)
            : await store
                .ChangeAsync(
                    settings.Subject,
                    now => JudgeAsync(caller, request, settings with { Image = now }),
                    caller.Cancellation,
                    caller.IsDryRun
                )
                .ConfigureAwait(false);
    }

    /// <inheritdoc cref="VersionSearch.FindAsync"/>
    public Task<SchemaVersion?> FindAsync(
        RegistryCaller caller,
        Candidate candidate,
        RegistrySettings settings,
        SearchPurpose purpose = SearchPurpose.Registration
    ) => _search.FindAsync(candidate, settings, purpose, caller.Cancellation);

    /// <summary>The reasons why a schema may not follow some versions of the subject; empty if it may.</summary>
    /// <param name="older">The oldest first.</param>
    /// <exception cref="SchemaException">The schema is not valid.</exception>
    public async Task<IReadOnlyList<string>> CheckAsync(
        RegistryCaller caller,
        Candidate candidate,
        RegistrySettings settings,
        IEnumerable<SchemaVersion> older
    )
    {
        var flaw = candidate.FlawUnder(settings)
            ?? await UncheckableAsync(caller, candidate, settings).ConfigureAwait(false);
        return flaw is not null && await FindAsync(caller, candidate, settings).ConfigureAwait(false) is null
            ? throw new SchemaException(flaw)
            : await ProblemsAsync(caller, candidate, settings, older).ConfigureAwait(false);
    }

    /// <summary>Why a check of payloads would refuse values that fit a schema; null if it would not.</summary>
    public Task<string?> ObstacleToCheckingAsync(RegistryCaller caller, Candidate candidate, SchemaImage image) =>
        candidate.Schema.Format != (byte)SchemaFormat.Json
            ? Task.FromResult<string?>(null)
            : work.RunAsync(
                SchemaWork.TextBytesOf(image, candidate.Schema),
                () => CodecCache.ObstacleToChecking(image, candidate.Schema),
                caller.Cancellation
            );

    /// <summary>Parses the schema of a request.</summary>
    /// <exception cref="RegistryError">A reference is missing, or hidden from the caller.</exception>
    /// <exception cref="SchemaException">The schema is not valid.</exception>
    public Task<Candidate> CandidateAsync(RegistryCaller caller, SchemaRequest request, RegistrySettings settings)
    {
        // Whoever may read a schema may read its references. So nobody may refer to what is hidden from him.
        foreach (var (_, subject, version) in request.References)
        {
            caller.Rights.RequireVersion(settings.Image, new(subject, version ?? -1));
        }

        var (references, isImport) = (
            Candidate.ReferencesOf(settings.Image, request),
            RegistrationRules.IsImport(settings, request)
        );
        var normalize = !isImport && (caller.Normalizes || settings.Normalizes);
        return work.RunAsync(
            request.Text.Length
                + StoredTexts.Closure(settings.Image, references).Sum(reference => (long)reference.TextBytes),
            () =>
                Candidate.Of(
                    settings.Image,
                    request,
                    references,
                    normalize,
                    isImport,
                    settings.Image.SubjectOf(settings.Subject!)
                ),
            caller.Cancellation
        );
    }

    private static AuditEvent EventOf(RegistryCaller caller, RegisterSchema command) =>
        new(
            AuditType.SchemaRegister,
            caller.Rights.Origin,
            $"Subject:{command.Basis.Subject}",
            command.ImportedId is null ? "Register" : "Import"
        )
        {
            Changes =
            [
                new("version", null, command.Number.ToString(CultureInfo.InvariantCulture)),
                new("schemaType", null, SchemaFormats.NameOf((SchemaFormat)command.Schema.Format)),
                new("guid", null, command.Schema.Guid.ToString()),
                .. command.ImportedId is { } id
                    ? [new("id", null, id.ToString(CultureInfo.InvariantCulture))]
                    : Array.Empty<AuditChange>(),
            ],
        };

    private async Task<SchemaVersion?> ExistingAsync(
        RegistryCaller caller,
        SchemaRequest request,
        Candidate candidate,
        RegistrySettings settings
    )
    {
        if (RegistrationRules.IsImport(settings, request))
        {
            return RegistrationRules.Imported(settings, request, candidate);
        }

        var found = await FindAsync(caller, candidate, settings).ConfigureAwait(false);
        // The admin API says in words that the latest keeps its rules. An id alone would look like success.
        return found is not null && candidate.RuleSwitchedOn is { } rule && !request.IsOfOperator
            ? throw new RegistryError(
                RegistryError.Incompatible,
                $"The request is version {found.Number} of subject {SchemaException.Quote(settings.Subject!)}, but its rule "
                    + $"{SchemaException.Quote(rule)} is off in the latest version, and would stay off. To switch it on, register "
                    + "the latest's schema, metadata and rules with that rule added. To use the earlier version, look it up: "
                    + "auto.register.schemas=false."
            )
            : found;
    }

    private async Task<RegistryChange<Registration>> JudgeAsync(
        RegistryCaller caller,
        SchemaRequest request,
        RegistrySettings settings
    )
    {
        // Settings and references may have changed while the request waited.
        var (image, candidate) = (
            settings.Image,
            await CandidateAsync(caller, request, settings).ConfigureAwait(false)
        );
        if (await ExistingAsync(caller, request, candidate, settings).ConfigureAwait(false) is { } existing)
        {
            return new(Write: null, _ => new(image, existing, IsNew: false));
        }

        var command = RegistrationRules.CommandFor(Guid.NewGuid(), settings, request, candidate, store.MaxBytes);
        if (command.ImportedId is not null)
        {
            caller.Rights.RequireAlterOnCluster();
        }
        else if (await UncheckableAsync(caller, candidate, settings).ConfigureAwait(false) is { } obstacle)
        {
            throw new SchemaException(obstacle);
        }

        var older = command.ImportedId is null ? image.SubjectOf(settings.Subject!).Live : [];
        if (await ProblemsAsync(caller, candidate, settings, older).ConfigureAwait(false) is [_, ..] problems)
        {
            throw new RegistryError(
                RegistryError.Incompatible,
                $"Schema being registered is incompatible with an earlier schema for subject {SchemaException.Quote(settings.Subject!)}, "
                    + $"whose level is {settings.Level.Name}. {string.Join(". ", problems)}."
            );
        }

        return new((command, EventOf(caller, command)), result =>
        {
            // Another node may have deleted the version already. The answer still tells what was registered.
            var (id, now) = ((int)result.Value, store.Image);
            return new(
                now.Schemas.ContainsKey(id) ? now
                    : image.Schemas.ContainsKey(id) ? image
                    : image.With(id, command.Schema),
                new SchemaVersion(command.Number, id, false),
                IsNew: true
            );
        });
    }

    /// <summary>Why the subject's topic could not check its values; null if it could. A producer should not learn that from its first record.</summary>
    private async Task<string?> UncheckableAsync(
        RegistryCaller caller,
        Candidate candidate,
        RegistrySettings settings
    ) =>
        store.ChecksPayloadsOf(settings.Subject!)
        && await ObstacleToCheckingAsync(caller, candidate, settings.Image).ConfigureAwait(false) is { } obstacle
            ? $"{obstacle} Change it, or switch off flymq.schema.validation.payload."
            : null;

    /// <summary>Each comparison is a job of its own. A subject may have thousands of versions, and every producer that starts needs a job.</summary>
    private async Task<IReadOnlyList<string>> ProblemsAsync(
        RegistryCaller caller,
        Candidate candidate,
        RegistrySettings settings,
        IEnumerable<SchemaVersion> older
    )
    {
        var (image, own) = (settings.Image, SchemaWork.TextBytesOf(settings.Image, candidate.Schema));
        // Without a version there is one job, which only reads the stored form.
        foreach (var version in (settings.Level.IsTransitive ? older.Reverse() : older.TakeLast(1)).DefaultIfEmpty())
        {
            var problems = await work.RunAsync(
                    own + (version is null ? 0 : SchemaWork.TextBytesOf(image, image.Schemas[version.Id])),
                    () => candidate.ProblemsAfter(settings, version),
                    caller.Cancellation
                )
                .ConfigureAwait(false);
            if (problems.Count > 0)
            {
                return problems;
            }
        }

        return [];
    }
}

/// <param name="Image">It has the version's schema.</param>
/// <param name="Version">In a dry run, a new one has no id.</param>
/// <param name="IsNew">False if the subject had it already.</param>
public sealed record Registration(SchemaImage Image, SchemaVersion Version, bool IsNew);
