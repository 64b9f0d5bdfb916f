using System.Collections.Immutable;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Store;

/// <summary>Changes the settings of a subject, or the global ones. The caller has demanded the right.</summary>
public sealed class SettingChanges(RegistryStore store)
{
    /// <param name="subject">Null for the global ones.</param>
    /// <param name="change">Gives the own settings that are wanted. It throws to refuse.</param>
    /// <returns>The settings from before.</returns>
    public async Task<RegistrySettings> ChangeAsync(
        RegistryCaller caller,
        string? subject,
        Func<RegistrySettings, ImmutableSortedDictionary<string, string>> change
    )
    {
        await store.CurrentAsync(caller.Cancellation).ConfigureAwait(false);
        return await store
            .ChangeAsync(
                subject,
                image => Task.FromResult(Judge(new(image, subject))),
                caller.Cancellation,
                caller.IsDryRun
            )
            .ConfigureAwait(false);

        RegistryChange<RegistrySettings> Judge(RegistrySettings settings)
        {
            var (before, after) = (settings.Own, change(settings));
            var happened = new AuditEvent(
                AuditType.SchemaConfig,
                caller.Rights.Origin,
                subject is null ? "Cluster:kafka-cluster" : $"Subject:{subject}",
                "AlterConfigs"
            )
            {
                Changes =
                [
                    .. before
                        .Keys.Union(after.Keys)
                        .Select(key => new AuditChange(
                            key,
                            before.GetValueOrDefault(key),
                            after.GetValueOrDefault(key)
                        ))
                        .Where(one => one.Old != one.New),
                ],
            };
            var command = new SetSchemaSettings(
                Guid.NewGuid(),
                SchemaBasis.Of(settings.Image, subject, store.MaxBytes),
                after
            );
            return new(happened.Changes.Count == 0 ? null : (command, happened), _ => settings);
        }
    }
}
