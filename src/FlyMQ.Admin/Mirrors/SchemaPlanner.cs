using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Schemas;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Reads what a request says of a mirror's schemas, and finds out what would be in their way. It changes nothing.</summary>
internal static class SchemaPlanner
{
    /// <param name="isWanted">Null leaves it as it is, unless a registry is named.</param>
    public static MirrorSettings Changed(
        AdminCall call,
        MirrorSettings settings,
        bool? isWanted,
        MirrorRegistry? registry
    )
    {
        if (isWanted == false)
        {
            return registry is null
                ? settings with
                {
                    CopiesSchemas = false,
                    RegistryUrl = null,
                    SealedRegistry = [],
                }
                : throw ApiException.Bad("schemas=false and schemas_from contradict each other.");
        }

        if (isWanted is null && registry is null)
        {
            return settings;
        }

        if (MetadataVersions.Lacking(call.Image, MetadataVersions.MirroredSchemas, "Copying schemas") is { } lacking)
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", lacking);
        }

        if (registry is null)
        {
            return settings with { CopiesSchemas = true, RegistryUrl = null, SealedRegistry = [] };
        }

        try
        {
            using var client = SchemaSources.ClientOf(registry);
            return settings with
            {
                CopiesSchemas = true,
                RegistryUrl = client.Url.AbsoluteUri,
                SealedRegistry = call.Features.Mirrors.Seal.Seal(registry, call.Image.Secret),
            };
        }
        catch (FormatException error)
        {
            throw ApiException.Bad(error.Message);
        }
    }

    /// <param name="findings">Takes what is in the way.</param>
    /// <returns>The number of the source's schemas. Null if nobody has asked for them, and the source tells none.</returns>
    /// <exception cref="ApiException">The registry that was asked for cannot be read.</exception>
    public static async Task<int?> PlanAsync(AdminCall call, MirrorImage mirror, Findings findings)
    {
        var (failure, isAskedFor) = (new Findings(), mirror.Settings.CopiesSchemas);
        SchemaListing? listing = null;
        await SchemaFollower.TryAsync(failure, async () =>
        {
            using var source = SchemaSources.Open(mirror, call.Cluster.Mirrors);
            listing = await source.ReadAsync(call.Image.Schemas, call.Aborted);
        });
        if (failure.Problems is [var problem, ..])
        {
            throw Findings.MayPass(problem)
                ? ApiException.Of(ErrorCode.NetworkException, "", problem.Summary)
                : ApiException.Bad(problem.Summary);
        }

        if (listing is null)
        {
            return isAskedFor
                ? throw ApiException.Bad(
                    "The source tells no schemas at its Kafka port, as Kafka and FlyMQ 0.2.0 do not. Name its registry with --schemas-from."
                )
                : null;
        }

        new SchemaRules(call.Image, mirror, listing, findings).Plan();
        return listing.Schemas.Count;
    }

    /// <summary>Refuses a mirror whose records would be misread.</summary>
    public static void RequireFreeIds(IEnumerable<MirrorFinding> problems)
    {
        if (problems.FirstOrDefault(problem => problem.Reason == SchemaRules.IdTaken) is { } taken)
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", taken.Summary);
        }
    }
}
