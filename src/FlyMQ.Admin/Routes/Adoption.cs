using System.Security.Cryptography;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Http;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Security.Audit;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Adopting;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace FlyMQ.Admin.Routes;

/// <summary>Takes over a stranger's catalog, if the plan is still the one that the caller has seen.</summary>
internal static class Adoption
{
    /// <summary>An audit event names this many losses, and a refusal this many partitions.</summary>
    private const int MaxAudited = 1000,
        MaxNamed = 5;

    /// <summary>A leader reads a few blocks of the bucket for each partition.</summary>
    private static readonly TimeSpan SurveyWait = TimeSpan.FromMilliseconds(HoldPartitions.LongestMs);

    internal static async Task<AdoptionResult> AdoptAsync(AdminCall call, AdoptStranger body)
    {
        if (body.Plan is null && !call.DryRun)
        {
            throw ApiException.Bad("Ask with dry_run=true first, and send that answer's plan.");
        }

        if (await TryClaimEmptyAsync(call, body) is { } claimed)
        {
            return claimed;
        }

        var catalog = await FindAsync(call);
        var plan = await PlanAsync(call, catalog);
        if (call.DryRun)
        {
            return ResultOf(call, catalog, plan);
        }

        RequireAgreed(body, catalog, plan);
        if (plan.ToHold(Guid.NewGuid()) is not { } hold)
        {
            return await CommitAsync(call, catalog, plan);
        }

        // Records that came after the last comparison would be lost without a name.
        try
        {
            var held = await call.Node.Metadata.ProposeAsync(hold, call.Aborted);
            ApiException.ThrowIf(held.Error, "The change", held.Message);
            plan = await PlanAsync(call, catalog);
            RequireAgreed(body, catalog, plan);
            return await CommitAsync(call, catalog, plan);
        }
        catch
        {
            // If this fails too, the controller ends the hold later.
            await call.Node.Metadata.ProposeAsync(new HoldPartitions(Guid.NewGuid(), []), CancellationToken.None);
            throw;
        }
    }

    /// <returns>Null unless the bucket has lost all of the cluster's objects.</returns>
    private static async Task<AdoptionResult?> TryClaimEmptyAsync(AdminCall call, AdoptStranger body)
    {
        const string Plan = "empty";
        await call.CatchUpAsync();
        try
        {
            if (
                call.Features.Tiering.Tiers is not { Parts.Store: not null } tiers
                || (!call.DryRun && body.Plan != Plan)
                || !await EmptyBucket.LacksAllAsync(tiers)
            )
            {
                return null;
            }

            var result = new AdoptionResult(call.DryRun, Plan, Catalog: "", call.Now, [], [], []);
            if (!call.DryRun)
            {
                await EmptyBucket.ClaimAsync(tiers);
                call.Node.Audit.Record(EventOf(call, result));
            }

            return result;
        }
        catch (ObjectStoreException e)
        {
            throw RefusalOf(e);
        }
    }

    private static void RequireAgreed(AdoptStranger body, StrangersCatalog catalog, AdoptionPlan plan)
    {
        if (body.Plan != DigestOf(catalog, plan))
        {
            throw Refusal(
                Status409Conflict,
                "The plan has changed, so nothing was adopted. Stop the other cluster, and the producers of the partitions that are reset."
            );
        }
    }

    private static async Task<AdoptionResult> CommitAsync(AdminCall call, StrangersCatalog catalog, AdoptionPlan plan)
    {
        var result = ResultOf(call, catalog, plan);
        await TieringRoutes.CommitAsync(call, plan.ToCommand(Guid.NewGuid()), EventOf(call, result));
        return result;
    }

    private static AdoptionResult ResultOf(AdminCall call, StrangersCatalog catalog, AdoptionPlan plan) =>
        new(
            call.DryRun,
            DigestOf(catalog, plan),
            catalog.Key,
            catalog.WrittenAt,
            plan.Partitions.ConvertAll(p => new AdoptedOffsets(
                p.Topic,
                p.Partition,
                p.Start.Value,
                p.TieredEnd.Value,
                p.Resets
            )),
            plan.Losses.ConvertAll(l => new LostOffsets(
                l.Topic,
                l.Partition,
                l.Start.Value,
                l.End.Value - 1,
                l.Reason
            )),
            [.. plan.Trash.Select(entry => TieringRoutes.InfoOf(call, entry))]
        );

    private static async Task<StrangersCatalog> FindAsync(AdminCall call)
    {
        const string None = "Tiering is not stopped by another cluster's catalog, so there is nothing to adopt.";
        if ((await call.CurrentImageAsync()).Tiers?.Stranger is null || call.Features.Tiering.Tiers is not { } tiers)
        {
            throw Refusal(Status409Conflict, None);
        }

        try
        {
            return await StrangersCatalog.FindAsync(tiers) ?? throw Refusal(Status409Conflict, None);
        }
        catch (ObjectStoreException e)
        {
            throw RefusalOf(e);
        }
    }

    private static async Task<AdoptionPlan> PlanAsync(AdminCall call, StrangersCatalog catalog)
    {
        var (reports, _) = await call.ReportsAsync(
            new ReportRequest(ReportKind.Adoption, Catalog: catalog.Key),
            SurveyWait
        );
        if (reports.Find(report => report.Survey!.Failure is not null) is { } failed)
        {
            throw Refusal(
                Status409Conflict,
                $"Node {failed.Node} cannot compare its logs with the catalog. {failed.Survey!.Failure}"
            );
        }

        var plan = new AdoptionPlan(
            call.Image,
            catalog,
            reports.SelectMany(report => report.Survey!.Replicas),
            call.Now.ToUnixTimeMilliseconds(),
            hasTrash: TieringRoutes.OptionsOf(call).TrashMs > 0
        );
        return plan.Unknown is []
            ? plan
            : throw Refusal(
                Status503ServiceUnavailable,
                $"Each tiered partition needs a leader that answers, and {plan.Unknown.Count} have none: {string.Join(", ", plan.Unknown.Take(MaxNamed))}."
            );
    }

    private static string DigestOf(StrangersCatalog catalog, AdoptionPlan plan)
    {
        object[] agreed = [catalog.Key, .. plan.Partitions.Where(partition => partition.Resets), .. plan.Losses];
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', agreed))), 0, 16);
    }

    private static AuditEvent EventOf(AdminCall call, AdoptionResult result) =>
        new(AuditType.TieringAdopt, TieringRoutes.OriginOf(call), Resource.Cluster.ToString(), "Alter")
        {
            Changes =
            [
                new("catalog", null, result.Catalog),
                new("losses", null, $"{result.Losses.Count}"),
                .. result
                    .Losses.Take(MaxAudited)
                    .Select(l => new AuditChange(
                        $"{l.Topic}-{l.Partition}",
                        $"{l.FirstOffset} to {l.LastOffset}",
                        null
                    )),
            ],
        };

    private static ApiException RefusalOf(ObjectStoreException failure) =>
        Refusal(
            failure.Fault == ObjectFault.Unreachable ? Status503ServiceUnavailable : Status409Conflict,
            failure.Message
        );

    private static ApiException Refusal(int status, string detail) => new(new HttpProblem(status, detail));
}
