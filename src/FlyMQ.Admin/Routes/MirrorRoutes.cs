using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Mirrors;
using FlyMQ.Admin.Routing;
using FlyMQ.Base.Text;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Schemas;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using CreateMirror = FlyMQ.Admin.Contracts.CreateMirror;
using CreateMirrorCommand = FlyMQ.Metadata.Mirrors.CreateMirror;

namespace FlyMQ.Admin.Routes;

internal static class MirrorRoutes
{
    private const int MaxNameLength = 64,
        MaxBootstrapLength = 4096,
        MaxQuietSeconds = 20;

    public static void Map(IEndpointRouteBuilder api)
    {
        var (describe, alter) = (RouteRight.Cluster(AclOperation.Describe), RouteRight.Cluster(AclOperation.Alter));
        api.MapGet("/mirrors", ListAsync).Declare("Lists mirrors", describe, Paging.Parameters);
        api.MapPost("/mirrors", CreateAsync).Declare("Creates a mirror. Its dry run is the check before a move", alter);
        api.MapGet("/mirrors/{mirror}", StatusAsync).Declare("Shows a mirror's lag, and what is in its way", describe);
        api.MapPatch("/mirrors/{mirror}", ChangeAsync).Declare("Changes, pauses or resumes a mirror", alter);
        api.MapDelete("/mirrors/{mirror}", DeleteAsync).Declare("Deletes a mirror that has no topics left", alter);
        api.MapPost("/mirrors/{mirror}/promotion", PromoteAsync)
            .WithName("promoteMirror")
            .Declare("Makes mirrored topics writable", alter);
    }

    internal static async Task<Page<MirrorInfo>> ListAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var asked = await Task.WhenAll(call.Image.Mirrors.Values.Select(mirror => StatusOfAsync(call, mirror)));
        var all = asked.OfType<MirrorStatus>().ToList();
        return call.PageOf(all.Select(status => status.Mirror), mirror => mirror.Name) with
        {
            MissingNodes = [.. all.SelectMany(status => status.MissingNodes).Distinct().Order()],
        };
    }

    internal static async Task<MirrorStatus> StatusAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        return new MirrorView(call).Of(await StatusOfAsync(call, MirrorOf(call, call.Image)) ?? throw NotFound(call));
    }

    internal static async Task<MirrorPlan> CreateAsync(AdminCall call, CreateMirror body)
    {
        var name = RequireName(body.Name);
        var image = await call.CurrentImageAsync();
        if (image.Mirrors.ContainsKey(name))
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", $"The mirror {name} exists already.");
        }

        var change = new ChangeMirror(
            body.Source,
            body.Topics,
            body.Groups,
            body.Acls,
            body.Quotas,
            body.ThrottleBytesPerSecond,
            Schemas: body.Schemas,
            SchemasFrom: body.SchemasFrom,
            Users: body.Users
        );
        var settings = Changed(call, new MirrorSettings("", [], ""), change);
        var triesSchemas = body.Schemas != false && MetadataVersions.Of(image) >= MetadataVersions.MirroredSchemas;
        var (plan, handedOver) = await AskSourceAsync(call, body.Source, name, clusterId: null, async source =>
        {
            var planner = new MirrorPlanner(call, source, new(Guid.Empty, name, source.ClusterId!, settings));
            return (new MirrorView(call).Of(await planner.PlanAsync(triesSchemas)), planner.HandedOver);
        });
        if (!call.DryRun && plan.Problems.FirstOrDefault(p => p.Reason == Findings.TopicExists) is { } taken)
        {
            throw ApiException.Of(ErrorCode.TopicAlreadyExists, "", taken.Summary);
        }

        settings = settings with { CopiesSchemas = plan.Schemas is not null };
        if (!call.DryRun)
        {
            SchemaPlanner.RequireFreeIds(plan.Problems);
            // Before the first record. If it fails, the controller's round does it.
            await new SchemaChanges(
                call.Cluster.Mirrors,
                new(Guid.Empty, name, plan.SourceClusterId, settings),
                new Findings(),
                call.Aborted
            ).ReserveIdsAsync(sourceNextId: 0);
        }

        await MirrorAudit.ChangeAsync(
            call,
            name,
            "Create",
            new CreateMirrorCommand(Guid.NewGuid(), Guid.NewGuid(), name, plan.SourceClusterId, settings)
            {
                HandedOver = handedOver,
            },
            [.. MirrorAudit.Differences(before: null, settings), SecurityOf(body.Source)]
        );
        return plan;
    }

    internal static async Task<ChangeResult> ChangeAsync(AdminCall call, ChangeMirror body)
    {
        var mirror = MirrorOf(call, await call.CurrentImageAsync());
        if (body == new ChangeMirror())
        {
            throw ApiException.Bad("The body names no change.");
        }

        if (mirror.IsPromoted)
        {
            throw ApiException.Of(
                ErrorCode.PolicyViolation,
                "",
                $"The mirror {mirror.Name} is promoted, and copies no more."
            );
        }

        var settings = Changed(call, mirror.Settings, body);
        var retried = RequireRetriable(call.Image, mirror, body.Retry);
        var changes = MirrorAudit.Differences(mirror.Settings, settings);
        if (body.Source is { } source)
        {
            await AskSourceAsync(call, source, mirror.Name, mirror.SourceClusterId, _ => Task.FromResult(true));
            changes.Add(SecurityOf(source));
        }

        if (body.Schemas == true || body.SchemasFrom is not null)
        {
            var findings = new Findings();
            await SchemaPlanner.PlanAsync(call, mirror with { Settings = settings }, findings);
            SchemaPlanner.RequireFreeIds(new MirrorView(call).Of(findings.Problems));
        }

        if (retried.Count > 0)
        {
            var retry = new RetryMirroredTopics(Guid.NewGuid(), mirror.Id, [.. retried]);
            await MirrorAudit.ChangeAsync(
                call,
                mirror.Name,
                "Retry",
                retry,
                [new("topics", null, string.Join(',', retried))]
            );
        }

        var accepts = body.AcceptRestore && mirror.SourceMark is not null;
        if (body.AcceptRestore)
        {
            var forget = accepts ? new MarkMirrorSource(Guid.NewGuid(), mirror.Id, Mark: null) : null;
            await MirrorAudit.ChangeAsync(call, mirror.Name, "AcceptRestore", forget, []);
        }

        var isSame = settings == mirror.Settings;
        if (body with { Retry = null, AcceptRestore = false } != new ChangeMirror())
        {
            var update = isSame ? null : new UpdateMirror(Guid.NewGuid(), mirror.Id, mirror.Revision, settings);
            await MirrorAudit.ChangeAsync(call, mirror.Name, "Alter", update, changes);
        }

        var done =
            body == new ChangeMirror(Paused: true) ? "paused"
            : body == new ChangeMirror(Paused: false) ? "resumed"
            : "changed";
        return isSame && retried.Count == 0 && !accepts
            ? call.Unchanged($"The mirror {mirror.Name} {StateOf(done)}")
            : call.Changed($"The mirror {mirror.Name}", done);

        static string StateOf(string done) =>
            done switch
            {
                "paused" => "is paused already",
                "resumed" => "is not paused",
                _ => "has these settings already",
            };
    }

    internal static async Task<ChangeResult> DeleteAsync(AdminCall call)
    {
        var image = await call.CurrentImageAsync();
        var mirror = MirrorOf(call, image);
        var command = new DeleteMirror(Guid.NewGuid(), mirror.Id);
        var (_, foreseen) = MetadataStateMachine.Apply(image, command);
        var refusal = mirror.TopicsIn(image).Select(topic => topic.Name).All(new MirrorView(call).SeesTopic)
            ? foreseen.Message
            : $"The mirror '{mirror.Name}' still has topics ({mirror.TopicIds.Count}). Delete or promote them.";
        ApiException.ThrowIf(foreseen.Error, $"The mirror {mirror.Name}", refusal);
        await MirrorAudit.ChangeAsync(
            call,
            mirror.Name,
            "Delete",
            command,
            MirrorAudit.Differences(mirror.Settings, null),
            removedRules: AclOwners.EndingWith(image, mirror)
        );
        return call.Changed($"The mirror {mirror.Name}", "deleted");
    }

    internal static async Task<MirrorPromotion> PromoteAsync(AdminCall call, PromoteMirror body)
    {
        if (body.QuietSeconds is < 0 or > MaxQuietSeconds)
        {
            throw ApiException.Bad(
                $"quiet_seconds={body.QuietSeconds} is not accepted. Accepted: 0 to {MaxQuietSeconds}"
            );
        }

        if (body.Topics is [] || body.Topics?.Contains(null) == true)
        {
            throw ApiException.Bad("topics needs one or more names. Leave it out to promote the whole mirror.");
        }

        var image = await call.CurrentImageAsync();
        var mirror = MirrorOf(call, image);
        var staysBehind = ClusterStates.StayingBehind(mirror.Settings);
        var promotion = await new Promotion(call, image, mirror, body).RunAsync();
        return new MirrorView(call).Of(promotion) with { StaysBehind = staysBehind };
    }

    private static MirrorImage MirrorOf(AdminCall call, ClusterImage image) =>
        image.Mirrors.GetValueOrDefault(call.Name("mirror")) ?? throw NotFound(call);

    private static ApiException NotFound(AdminCall call) =>
        ApiException.Of(ErrorCode.ResourceNotFound, $"The mirror {call.Name("mirror")}");

    /// <returns>Null if the mirror was deleted while the nodes were asked.</returns>
    private static async Task<MirrorStatus?> StatusOfAsync(AdminCall call, MirrorImage mirror)
    {
        var ends = await CopiedEnds.AskAsync(call.Cluster.Mirrors, mirror, topics: null, call.Aborted);
        string security;
        try
        {
            security = SourceSettings.SecurityOf(MirrorSources.SettingsOf(mirror, call.Cluster.Mirrors));
        }
        catch (RefusedException)
        {
            // The controller's check has the advice.
            security = "cannot be decrypted";
        }

        var image = call.Image;
        return image.Mirrors.TryGetValue(mirror.Name, out var now) && now.Id == mirror.Id
            ? StatusRules.Of(now, image, ends, security)
            : null;
    }

    /// <summary>Connects with settings that a request has brought.</summary>
    private static async Task<T> AskSourceAsync<T>(
        AdminCall call,
        MirrorSource settings,
        string mirror,
        string? clusterId,
        Func<SourceCluster, Task<T>> ask
    )
    {
        try
        {
            using var source = new SourceCluster(settings, mirror, clusterId, call.Cluster.Mirrors);
            await source.RefreshAsync(call.Aborted, withRights: clusterId is null);
            return source.ClusterId == call.Image.ClusterIdText
                ? throw ApiException.Bad($"The source has the id of this cluster, {source.ClusterId}.")
                : await ask(source);
        }
        catch (Exception error) when (error is FormatException or RefusedException)
        {
            throw ApiException.Bad(error.Message);
        }
        catch (IOException error)
        {
            throw ApiException.Of(ErrorCode.NetworkException, "", error.Message);
        }
    }

    private static MirrorSettings Changed(AdminCall call, MirrorSettings settings, ChangeMirror change)
    {
        if (change.ThrottleBytesPerSecond < 0)
        {
            throw ApiException.Bad("throttle_bytes_per_second is 0 for no limit, or more.");
        }

        if (change.Source?.Bootstrap.Length > MaxBootstrapLength)
        {
            throw ApiException.Bad($"source.bootstrap has more than {MaxBootstrapLength} characters.");
        }

        if (
            change.Source?.Sasl?.Tokens is not null
            && MetadataVersions.Lacking(call.Image, MetadataVersions.MirrorSavepoints, "A mirror with OAUTHBEARER")
                is { } tooOld
        )
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", tooOld);
        }

        if (
            change.Users == true
            && MetadataVersions.Lacking(call.Image, MetadataVersions.MirroredAccess, "Copying users") is { } lacking
        )
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", lacking);
        }

        if (change.Acls == true)
        {
            ApiException.ThrowIf(call.Node.Authorizer is null ? ErrorCode.SecurityDisabled : ErrorCode.None, "");
        }

        return SchemaPlanner.Changed(call, settings, change.Schemas, change.SchemasFrom) with
        {
            Bootstrap = change.Source?.Bootstrap ?? settings.Bootstrap,
            SealedConnection = change.Source is { } source
                ? call.Features.Mirrors.Seal.Seal(source, call.Image.Secret)
                : settings.SealedConnection,
            TopicPattern = change.Topics is { } topics ? RequirePattern("topics", topics) : settings.TopicPattern,
            GroupPattern = change.Groups switch
            {
                null => settings.GroupPattern,
                "" => null,
                var groups => RequirePattern("groups", groups),
            },
            CopiesAcls = change.Acls ?? settings.CopiesAcls,
            CopiesUsers = change.Users ?? settings.CopiesUsers,
            CopiesQuotas = change.Quotas ?? settings.CopiesQuotas,
            IsPaused = change.Paused ?? settings.IsPaused,
            ThrottleBytesPerSecond = change.ThrottleBytesPerSecond ?? settings.ThrottleBytesPerSecond,
        };
    }

    private static string RequireName(string name) =>
        name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? name
            : throw ApiException.Bad(
                $"A mirror's name has 1 to {MaxNameLength} ASCII letters, digits, '.', '_' and '-', and begins with a letter or digit."
            );

    private static string RequirePattern(string field, string pattern) =>
        pattern.Length > 0 && TextPattern.ForTopics(pattern) is not null
            ? pattern
            : throw ApiException.Bad(
                $"{field} is not accepted. It is a regular expression for whole names, such as orders.*|payments, "
                    + $"of at most {TextPattern.MaxLength} characters. All names are .*"
            );

    private static List<string> RequireRetriable(ClusterImage image, MirrorImage mirror, IReadOnlyList<string>? topics)
    {
        var known = mirror
            .TopicIds.Select(id => image.TopicOrNull(id)?.Name)
            .Concat(mirror.Ended.Where(ended => ended.Value == MirrorEnd.Deleted).Select(ended => ended.Key));
        return topics switch
        {
            null => [],
            [] => throw ApiException.Bad("retry names no topic."),
            _ when topics.Except(known.OfType<string>()).ToList() is [var unknown, ..] => throw ApiException.Of(
                ErrorCode.UnknownTopicOrPartition,
                "",
                $"The mirror {mirror.Name} has no topic {unknown} to try again."
            ),
            _ => [.. topics.Distinct()],
        };
    }

    private static AuditChange SecurityOf(MirrorSource source) =>
        new("security", null, SourceSettings.SecurityOf(source));
}
