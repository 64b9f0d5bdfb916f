using System.Globalization;
using FlyMQ.Broker.Auditing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>Makes the steps of <see cref="SchemaRules"/>. The audit trail has them under the mirror's name.</summary>
/// <param name="findings">Takes what this cluster refuses.</param>
public sealed class SchemaChanges(
    MirrorCluster cluster,
    MirrorImage mirror,
    Findings findings,
    CancellationToken cancellation
)
{
    private const int StepsOfCommand = 200,
        BytesOfCommand = 512 << 10;

    private readonly AuditOrigin _origin = new(User: null, ClientIp: null, ClientId: $"flymq-mirror-{mirror.Name}");

    private IMetadataQuorum Metadata => cluster.Node.Metadata;

    /// <inheritdoc cref="ReserveSchemaIds"/>
    public async Task ReserveIdsAsync(long sourceNextId)
    {
        if (
            MetadataVersions.Of(Metadata.Image) >= MetadataVersions.MirroredSchemas
            && ReserveSchemaIds.IsNeeded(Metadata.Image.Schemas, sourceNextId)
        )
        {
            Check(await Metadata.ProposeAsync(new ReserveSchemaIds(Guid.NewGuid(), sourceNextId), cancellation));
        }
    }

    /// <param name="seen">The image's version before the source was read.</param>
    /// <returns>False if another change has come first.</returns>
    public async Task<bool> TryMakeAsync(List<SchemaStep> steps, long seen)
    {
        var (changes, revisions) = (new AuditedChanges(Metadata, cluster.Node.Audit), new Dictionary<string, long>());
        foreach (var some in Chunks(steps))
        {
            var command = new CopyMirroredSchemas(
                Guid.NewGuid(),
                mirror.Id,
                [.. some.Select(step => step with { Seen = revisions.GetValueOrDefault(step.Subject, seen) })],
                cluster.Registry.Value.Store.MaxBytes
            );
            var result = await changes
                .ProposeAsync(command, [.. some.Select(EventOf).OfType<AuditEvent>()], cancellation)
                .AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (result.Error == SchemaCommand.Outdated || !Check(result))
            {
                return result.Error != SchemaCommand.Outdated;
            }

            some.ForEach(step => revisions[step.Subject] = result.Value);
        }

        return true;
    }

    private static IEnumerable<List<SchemaStep>> Chunks(List<SchemaStep> steps)
    {
        for (var first = 0; first < steps.Count; )
        {
            var (count, bytes) = (0, 0L);
            for (; first + count < steps.Count && count < StepsOfCommand && bytes < BytesOfCommand; count++)
            {
                bytes += steps[first + count].Schema?.Bytes ?? 0;
            }

            yield return steps.GetRange(first, count);
            first += count;
        }
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private AuditEvent? EventOf(SchemaStep step)
    {
        var (image, isGlobal) = (Metadata.Image.Schemas, step.Subject == FollowedSubjects.Global);
        var resource = isGlobal ? "Cluster:kafka-cluster" : $"Subject:{step.Subject}";
        if (step.Version is not { } version)
        {
            var before = isGlobal ? image.Settings : image.SubjectOf(step.Subject).Settings;
            List<AuditChange> changes =
            [
                .. from key in before.Keys.Union(step.Settings.Keys)
                where
                    step.Kind == SchemaStepKind.Follow
                    && before.GetValueOrDefault(key) != step.Settings.GetValueOrDefault(key)
                select new AuditChange(key, before.GetValueOrDefault(key), step.Settings.GetValueOrDefault(key)),
            ];
            return changes.Count == 0
                ? null
                : new(AuditType.SchemaConfig, _origin, resource, "AlterConfigs") { Changes = changes };
        }

        var isKnown = image.VersionOrNull(new(step.Subject, version.Number))?.Id == version.Id;
        return step.Kind == SchemaStepKind.Remove || (isKnown && version.IsDeleted)
            ? new(
                AuditType.SchemaDelete,
                _origin,
                resource,
                step.Kind == SchemaStepKind.Remove ? "DeletePermanently" : "Delete"
            )
            {
                Changes = [new("versions", Text(version.Number), null)],
            }
            : new(AuditType.SchemaRegister, _origin, resource, "Import")
            {
                Changes = [new("version", null, Text(version.Number)), new("id", null, Text(version.Id))],
            };
    }

    private bool Check(CommandResult result)
    {
        if (!result.IsOk)
        {
            findings.Problem(
                result.Error.IsRetriable() ? Findings.Busy : "cluster_refuses",
                $"This cluster cannot follow with the schemas: {result.Message ?? result.Error.KafkaName()}"
            );
        }

        return result.IsOk;
    }
}
