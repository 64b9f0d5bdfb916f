using System.Buffers.Text;
using System.Globalization;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Broker;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Http;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Registry;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Security.Acls;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Admin.Routing;

/// <summary>One request as its route sees it: its parameters, its user's rights, and the way to the nodes.</summary>
/// <param name="registry">Null if it is switched off.</param>
internal sealed class AdminCall(
    HttpContext http,
    AdminConnection connection,
    AdminCluster cluster,
    IReadOnlyList<IAdminEndpoint> audit,
    Lazy<RegistryServices>? registry
)
{
    public const string RegistryIsOff = "The schema registry of this node is off (schemas.enabled).";

    public HttpContext Http => http;

    public AdminCluster Cluster => cluster;

    public NodeContext Node => cluster.Backend.Node;

    public BrokerSettings Settings => cluster.Backend.Settings;

    public AdminFeatures Features => cluster.Features;

    public ClusterImage Image => Node.Metadata.Image;

    public ClientInfo Caller => connection.Client.Caller;

    public DateTimeOffset Now => Node.Time.GetUtcNow();

    public CancellationToken Aborted => http.RequestAborted;

    public KafkaRequests Kafka => field ??= new KafkaRequests(cluster, Caller, Aborted);

    public bool HasRegistry => registry is not null;

    /// <exception cref="ApiException">It is switched off.</exception>
    public RegistryServices Registry =>
        registry?.Value ?? throw new ApiException(new HttpProblem(StatusCodes.Status409Conflict, RegistryIsOff));

    public RegistryCaller RegistryCaller =>
        new(new RegistryRights(connection.Client, Route), Aborted) { IsDryRun = DryRun };

    /// <summary>The subject in the path.</summary>
    public string Subject => SubjectNames.Require(Name("subject"));

    /// <summary>Method and pattern, for the audit trail.</summary>
    public string Route { get; set; } = "";

    public bool DryRun => Flag(QueryParameter.DryRun.Name);

    /// <summary>Lets routes take a call as a parameter.</summary>
    public static ValueTask<AdminCall?> BindAsync(HttpContext context) =>
        new(context.Features.GetRequiredFeature<AdminCall>());

    public static List<string> OperationNames(Access access) =>
        [
            .. Enum.GetValues<AclOperation>()
                .Where(new OperationSet(access.Operations).Contains)
                .Select(o => o.ToString()),
        ];

    /// <summary>A name in the path.</summary>
    public string Name(string parameter)
    {
        var segment = (string)http.Request.RouteValues[parameter]!;
        if (segment[0] != AdminPaths.Encoded)
        {
            return Uri.UnescapeDataString(segment);
        }

        return Base64Url.IsValid(segment.AsSpan(1))
            ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(segment.AsSpan(1)))
            : throw ApiException.Bad($"{segment} begins with {AdminPaths.Encoded}, so the rest has to be base64url.");
    }

    /// <summary>Null if the parameter is missing or empty.</summary>
    public string? Text(string parameter) =>
        (string?)http.Request.Query[parameter] is { Length: > 0 } text ? text : null;

    /// <summary>A parameter without a value is true.</summary>
    public bool Flag(string parameter) =>
        http.Request.Query.ContainsKey(parameter) && Choice(parameter, "true", "false") == "true";

    /// <param name="accepted">The first is the default.</param>
    public string Choice(string parameter, params string[] accepted) =>
        Text(parameter) is not { } text
            ? accepted[0]
            : Array.Find(accepted, a => a.Equals(text, StringComparison.OrdinalIgnoreCase))
                ?? throw NotAccepted(parameter, string.Join(", ", accepted));

    public int? Number(string parameter, int min, int max) =>
        Text(parameter) is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var n) && n >= min && n <= max ? n
        : throw NotAccepted(parameter, $"{min} to {max}");

    /// <summary>Reads a parameter with a parser that says why it refuses a text. Null if the parameter is missing.</summary>
    /// <param name="parse">Throws a <see cref="FormatException"/>.</param>
    public T? Parsed<T>(string parameter, Func<string, T?> parse, string accepted)
    {
        try
        {
            return Text(parameter) is { } text ? parse(text) : default;
        }
        catch (FormatException error)
        {
            throw ApiException.Bad(
                $"{parameter}={Text(parameter)} is not accepted. {error.Message} Accepted: {accepted}"
            );
        }
    }

    public ApiException NotAccepted(string parameter, string accepted) =>
        ApiException.Bad($"{parameter}={Text(parameter)} is not accepted. Accepted: {accepted}");

    /// <param name="done">What follows the subject in "was …" and "would be …".</param>
    public ChangeResult Changed(string subject, string done) =>
        new(DryRun, $"{subject} {(DryRun ? "would be" : "was")} {done}.");

    /// <param name="state">A sentence about what is as the request asks, without its full stop.</param>
    public ChangeResult Unchanged(string state) => new(DryRun, $"{state}. {Understood.NoChange}") { Unchanged = true };

    /// <summary>Asks without telling the audit trail, as a list does.</summary>
    public Access May(AclOperation operation, Resource resource) =>
        cluster.Backend.Ask(Caller, operation, resource, route: null);

    public void Require(RouteRight right)
    {
        if (right.Operation is not { } operation || (right.OrOnCluster && May(operation, Resource.Cluster)))
        {
            return;
        }

        if (right.Type == AclResourceType.Cluster || right.PathName is not null)
        {
            Require(
                operation,
                right.PathName is null ? Resource.Cluster
                    : right.IsOfSubject ? SubjectNames.ResourceOf(Subject)
                    : new Resource(right.Type, Name(right.PathName))
            );
        }
    }

    /// <summary>Asks for a right, and tells the audit trail.</summary>
    public void Require(AclOperation operation, Resource resource)
    {
        if (!cluster.Backend.Ask(Caller, operation, resource, Route))
        {
            throw Denied(operation, resource);
        }
    }

    public ApiException Denied(AclOperation operation, Resource resource)
    {
        var (error, kind) = resource.Type switch
        {
            AclResourceType.Topic => (ErrorCode.TopicAuthorizationFailed, "topic"),
            AclResourceType.Group => (ErrorCode.GroupAuthorizationFailed, "group"),
            AclResourceType.TransactionalId => (ErrorCode.TransactionalIdAuthorizationFailed, "transactional-id"),
            _ => (ErrorCode.ClusterAuthorizationFailed, "cluster"),
        };
        var (name, option) =
            resource == Resource.Cluster ? ("", "") : ($" {resource.Name}", $" {Quoted(resource.Name)}");
        return ApiException.Of(
            error,
            about: "",
            $"The user {Caller.Principal.Name} needs the right to {operation} the {kind}{name}: "
                + $"flymq-cli acls add --principal {Quoted(Caller.Principal.ToString())} --operation {operation} --{kind}{option}"
                + (
                    Caller.IsProxy
                        ? $"\nRules by address count against this request, because {Caller.Address} has forwarded it. They need the client's address in X-Forwarded-For, from one of admin.trusted_proxies."
                        : ""
                )
        );
    }

    /// <summary>The topic in the path.</summary>
    public Task<TopicImage> TopicAsync() => TopicAsync(Name("topic"));

    public async Task<TopicImage> TopicAsync(string name)
    {
        if (Image.TopicOrNull(name) is null)
        {
            await CatchUpAsync();
        }

        return Image.TopicOrNull(name) ?? throw ApiException.Of(ErrorCode.UnknownTopicOrPartition, $"The topic {name}");
    }

    /// <summary>Waits until this node knows the changes that were just made through another one.</summary>
    /// <remarks>Without a quorum the node answers with what it knows.</remarks>
    public Task CatchUpAsync() => Node.Metadata.LeaderId is null ? Task.CompletedTask : TryCatchUpAsync(seconds: 1);

    /// <returns>False if the quorum has not answered in time.</returns>
    public async Task<bool> TryCatchUpAsync(int seconds = 5)
    {
        if (cluster.Nodes.Count == 1)
        {
            return true;
        }

        using var bound = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        var barrier = Node.Metadata.ReadBarrierAsync(bound.Token).AsTask();
        await barrier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return barrier.IsCompletedSuccessfully;
    }

    /// <summary>The image, for a decision that must not rest on an old one.</summary>
    public async Task<ClusterImage> CurrentImageAsync() =>
        await TryCatchUpAsync()
            ? Image
            : throw ApiException.Of(ErrorCode.RequestTimedOut, "", "The metadata quorum does not answer.");

    public Task<(List<NodeReport> Answers, List<int> Missing)> ReportsAsync(
        ReportRequest request,
        TimeSpan? wait = null
    ) => cluster.ReportsAsync(request, Aborted, wait);

    public async Task AnswerFromTrailAsync(string path)
    {
        if (await audit.First(e => e.Path == AdminPaths.Root + path).AnswerAsync(http, connection) is { } problem)
        {
            throw new ApiException(problem);
        }
    }

    // Somebody will paste the command into a shell.
    private static string Quoted(string text) => $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
