using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Contracts.Registries;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Schemas;

/// <summary>
/// Writes the versions and settings of another registry. It keeps no state of its own and changes no mode, so a run that
/// ends anywhere can be repeated. A refusal is noted, and the rest goes on.
/// </summary>
internal sealed class RegistryCopy(AdminCalls api, bool isDryRun)
{
    /// <summary>Whether each version is now here as it is in the source. False for one that only a dry run has added.</summary>
    private readonly Dictionary<(string Subject, int? Version), bool> _copied = [];

    private readonly List<SourceVersion> _stillReferenced = [];

    public int Added { get; private set; }

    public int Present { get; private set; }

    public int SoftDeleted { get; private set; }

    public List<string> Refusals { get; } = [];

    /// <summary>Call it in the order of <see cref="ImportOrder"/>.</summary>
    public async Task CopyAsync(SourceVersion version)
    {
        var references = version.Schema.References ?? [];
        // This registry may have another schema in the target's place.
        if (references.FirstOrDefault(one => !_copied.ContainsKey((one.Subject, one.Version))) is { } missing)
        {
            Refusals.Add(
                $"{version}: It refers to version {missing.Version} of {missing.Subject}, which was not copied."
            );
            return;
        }

        // The broker cannot judge a schema whose references it lacks.
        var (added, deleted) = (true, false);
        if (references.All(one => _copied[(one.Subject, one.Version)]))
        {
            if (
                await TryAsync<RegisteredSchema>(
                    $"{version}",
                    HttpMethod.Post,
                    ApiPath.Of("subjects", version.Subject, "import"),
                    Json.Of(version.Schema)
                )
                is not { } answer
            )
            {
                return;
            }

            (added, deleted) = (answer.Added, answer.Deleted);
        }

        _copied[(version.Subject, version.Schema.Version)] = !(added && isDryRun);
        Added += added ? 1 : 0;
        Present += added ? 0 : 1;
        if (version.IsDeleted && !deleted)
        {
            await DeleteAsync(version);
        }
    }

    public async Task CopyAsync(SourceSettings settings)
    {
        var (what, path) = settings.Subject is { } subject
            ? ($"The settings of {subject}", ApiPath.Of("subjects", subject, "settings"))
            : ("The global settings", new ApiPath("schema-settings"));
        if (settings.Foreign.Count > 0)
        {
            Refusals.Add($"{what}: This registry does not have {string.Join(", ", settings.Foreign)}.");
        }

        if (settings.Known != new ChangeSchemaSettings())
        {
            await TryAsync<ChangeResult>(what, HttpMethod.Patch, path, Json.Of(settings.Known));
        }
    }

    /// <summary>Deletes the versions that an earlier import has left with referrers. Those are deleted by now, if the source has deleted them.</summary>
    public async Task FinishAsync()
    {
        foreach (var version in Enumerable.Reverse(_stillReferenced))
        {
            SoftDeleted += await TryAsync<ChangeResult>(
                $"{version} is deleted in the source",
                HttpMethod.Delete,
                PathOf(version),
                body: null
            )
                is null
                ? 0
                : 1;
        }
    }

    private static ApiPath PathOf(SourceVersion version) =>
        SchemaCommands.VersionPath(version.Subject, version.Schema.Version);

    // At once, because the source may have a live version that refers to it, and that would prevent it later.
    private async Task DeleteAsync(SourceVersion version)
    {
        try
        {
            if (!isDryRun)
            {
                await api.SendAsync<ChangeResult>(HttpMethod.Delete, PathOf(version));
            }

            SoftDeleted++;
        }
        catch (ApiException refused) when (refused.Status == 409)
        {
            _stillReferenced.Add(version);
        }
    }

    /// <returns>Null if the broker refuses this one thing. Any other failure ends the import.</returns>
    private async Task<T?> TryAsync<T>(string what, HttpMethod method, ApiPath path, Action<Utf8JsonWriter>? body)
        where T : class
    {
        try
        {
            return await api.SendAsync<T>(method, path.With("dry_run", isDryRun), body);
        }
        catch (ApiException refused) when (refused.Status is 400 or 409 or 413)
        {
            Refusals.Add($"{what}: {refused.Message}");
            return null;
        }
    }
}
