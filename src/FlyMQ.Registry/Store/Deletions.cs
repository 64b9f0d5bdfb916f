using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Store;

/// <summary>Deletes a subject or a version. Only what is soft-deleted can be deleted permanently. The caller has demanded the right.</summary>
public sealed class Deletions(RegistryStore store)
{
    /// <returns>The numbers of its versions.</returns>
    /// <exception cref="RegistryError">The deletion is refused.</exception>
    public Task<ImmutableArray<int>> DeleteSubjectAsync(RegistryCaller caller, string name, bool isPermanent) =>
        DeleteAsync(caller, name, isPermanent, (settings, subject) => OfSubject(settings, subject, isPermanent));

    /// <param name="number">Null for the latest.</param>
    /// <returns>The version's number.</returns>
    /// <exception cref="RegistryError">The deletion is refused.</exception>
    public async Task<int> DeleteVersionAsync(RegistryCaller caller, string name, int? number, bool isPermanent) =>
        (
            await DeleteAsync(caller, name, isPermanent, (settings, subject) =>
                    [OfVersion(settings, subject, number, isPermanent)]
                )
                .ConfigureAwait(false)
        )[0];

    private static IEnumerable<SchemaVersion> OfSubject(
        RegistrySettings settings,
        SubjectImage subject,
        bool isPermanent
    ) =>
        (isPermanent, subject.Live.Any()) switch
        {
            (true, true) => throw new RegistryError(
                RegistryError.SubjectNotSoftDeleted,
                $"{settings} was not deleted first before being permanently deleted."
            ),
            (false, false) => throw new RegistryError(
                RegistryError.SubjectSoftDeleted,
                $"{settings} was soft deleted. Set permanent=true to delete permanently."
            ),
            _ => isPermanent ? subject.Versions.Values : subject.Live,
        };

    private static SchemaVersion OfVersion(
        RegistrySettings settings,
        SubjectImage subject,
        int? number,
        bool isPermanent
    )
    {
        var version = number is null
            ? subject.Live.LastOrDefault() ?? subject.Versions.Values.Last()
            : subject.Versions.GetValueOrDefault(number.Value) ?? throw RegistryError.NoVersion(number);
        return (isPermanent, version.IsDeleted) switch
        {
            (true, false) => throw new RegistryError(
                RegistryError.VersionNotSoftDeleted,
                $"{settings} version {version.Number} was not deleted first before being permanently deleted."
            ),
            (false, true) => throw new RegistryError(
                RegistryError.VersionSoftDeleted,
                $"{settings} version {version.Number} was soft deleted. Set permanent=true to delete permanently."
            ),
            _ => version,
        };
    }

    private async Task<ImmutableArray<int>> DeleteAsync(
        RegistryCaller caller,
        string name,
        bool isPermanent,
        Func<RegistrySettings, SubjectImage, IEnumerable<SchemaVersion>> choose
    )
    {
        await store.CurrentAsync(caller.Cancellation).ConfigureAwait(false);
        return await store
            .ChangeAsync(name, image => Task.FromResult(Judge(image)), caller.Cancellation, caller.IsDryRun)
            .ConfigureAwait(false);

        RegistryChange<ImmutableArray<int>> Judge(SchemaImage image)
        {
            var (settings, subject) = (new RegistrySettings(image, name), image.SubjectOf(name));
            ImmutableArray<int> numbers = subject.Versions.IsEmpty
                ? throw RegistryError.NoSubject(name)
                : [.. choose(settings, subject).Select(version => version.Number)];
            settings.RequireWritable();
            if (image.ObstacleToDeleting(name, numbers, isPermanent) is var (referrer, version))
            {
                var id = image.VersionOrNull(referrer)!.Id;
                throw new RegistryError(
                    RegistryError.Referenced,
                    $"{settings} version {version} is still referenced, by the schema with the id {id}. Delete that first."
                );
            }

            // The line of an event has a bound, and a subject may have thousands of versions.
            var versions =
                numbers.Length <= 20
                    ? string.Join(',', numbers)
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"{numbers.Length} from {numbers[0]} to {numbers[^1]}"
                    );
            var happened = new AuditEvent(
                AuditType.SchemaDelete,
                caller.Rights.Origin,
                $"Subject:{name}",
                isPermanent ? "DeletePermanently" : "Delete"
            )
            {
                Changes = [new("versions", versions, null)],
            };
            return new(
                (
                    new DeleteSchemas(
                        Guid.NewGuid(),
                        SchemaBasis.Of(image, name, store.MaxBytes),
                        numbers,
                        isPermanent
                    ),
                    happened
                ),
                _ => numbers
            );
        }
    }
}
