using System.Globalization;
using FlyMQ.Admin.Trails;
using FlyMQ.Base.Files;
using FlyMQ.Http;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Audit.Reading;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Api;

/// <summary>Events of the audit trail: <c>/api/v1/audit/events</c> has pages of them, <c>/api/v1/audit/export</c> all that match.</summary>
public abstract class AuditEndpoint(IFiles files, string? folder, TrailReaders readers) : IAdminEndpoint
{
    public abstract string Path { get; }

    /// <summary>
    /// The trail has the addresses of all clients, and whatever somebody typed as a user's name. So the right to describe the cluster, which guests have, is not enough. DescribeConfigs also
    /// shows the broker's configuration, and allows no change.
    /// </summary>
    public AclOperation RequiredOperation => AclOperation.DescribeConfigs;

    /// <summary>The trails of all nodes; null on a single node.</summary>
    public ClusterTrails? Cluster { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    protected IFiles Files => files;

    /// <summary>The folder of the trail. Only where there is one.</summary>
    protected string Folder => folder!;

    /// <summary>Parameters beside those that choose events.</summary>
    protected abstract IReadOnlyList<string> OwnParameters { get; }

    private IEnumerable<string> OtherParameters => Cluster is null ? OwnParameters : [.. OwnParameters, "node"];

    public Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection)
    {
        if (folder is null)
        {
            return Task.FromResult<HttpProblem?>(TrailReaders.NoTrail);
        }

        var values = new Dictionary<string, string>();
        var query = new AuditQuery();
        foreach (var (name, texts) in context.Request.Query)
        {
            var parameter = AuditParameter.All.FirstOrDefault(p => p.Name == name);
            if (parameter is null && !OtherParameters.Contains(name))
            {
                return Refuse($"There is no parameter {name}. Accepted: {string.Join(", ", AuditParameter.All.Select(p => p.Name).Concat(OtherParameters))}");
            }

            if (texts is not [{ } text])
            {
                return Refuse($"{name} can be given only once.");
            }

            // As in the template of a URL whose places were not filled in.
            if (text.Length == 0)
            {
                continue;
            }

            values[name] = text;
            if (parameter is not null)
            {
                try
                {
                    if (parameter.AddTo(query, parameter.Fix(text, Time.GetUtcNow())) is not { } more)
                    {
                        return Refuse(parameter.Name, text, parameter.Accepted);
                    }

                    query = more;
                }
                catch (FormatException error)
                {
                    return Refuse($"{name}={text} is not accepted. {error.Message} Accepted: {parameter.Accepted}");
                }
            }
        }

        return NodesOf(values) is []
            ? Refuse("node", values["node"], string.Join(", ", Cluster!.Nodes))
            : AnswerAsync(context, connection, query, values);
    }

    /// <summary>The nodes whose trails a request asks for; null on a single node.</summary>
    protected IReadOnlyList<int>? NodesOf(IReadOnlyDictionary<string, string> values) =>
        values.TryGetValue("node", out var text) ? [.. Cluster!.Nodes.Where(id => id.ToString(CultureInfo.InvariantCulture) == text)] : Cluster?.Nodes;

    /// <summary>An export has no place for them in its body.</summary>
    protected static void NameMissingNodes(HttpResponse response, IReadOnlyList<int> nodes)
    {
        if (nodes.Count > 0)
        {
            response.Headers[MergedTrails.MissingNodesHeader] = string.Join(", ", nodes);
        }
    }

    protected abstract Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection, AuditQuery query, IReadOnlyDictionary<string, string> values);

    protected static Task<HttpProblem?> Refuse(string name, string value, string accepted) => Refuse($"{name}={value} is not accepted. Accepted: {accepted}");

    /// <param name="write">Reads the trail and writes the answer. It passes its turn now and then.</param>
    protected async Task<HttpProblem?> SendAsync(HttpContext context, AdminConnection connection, string contentType, Action<ReadingTurn, Stream> write)
    {
        context.Response.ContentType = contentType;
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            var body = context.Response.Body;
            await readers.RunAsync(turn => write(turn, new SentBody(body, turn, connection)), context.RequestAborted).ConfigureAwait(false);
        }

        return null;
    }

    private static Task<HttpProblem?> Refuse(string detail) => Task.FromResult<HttpProblem?>(new HttpProblem(StatusCodes.Status400BadRequest, detail));
}

/// <summary>A page of events as JSON, with the cursor of the next one.</summary>
public sealed class AuditEventsEndpoint(IFiles files, string? folder, TrailReaders readers) : AuditEndpoint(files, folder, readers)
{
    private const int UsualLimit = 100;

    public override string Path => "/api/v1/audit/events";

    protected override IReadOnlyList<string> OwnParameters { get; } = ["limit", "cursor", "order"];

    protected override Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection, AuditQuery query, IReadOnlyDictionary<string, string> values)
    {
        var limit = UsualLimit;
        if (values.TryGetValue("limit", out var limitText) && (!int.TryParse(limitText, NumberStyles.None, CultureInfo.InvariantCulture, out limit) || limit is < 1 or > AuditReader.MaxPerPage))
        {
            return Refuse("limit", limitText, $"1 to {AuditReader.MaxPerPage}. /api/v1/audit/export has all events at once.");
        }

        long? cursor = null;
        if (values.TryGetValue("cursor", out var cursorText))
        {
            if (!long.TryParse(cursorText, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return Refuse("cursor", cursorText, "\"next\" of the page before");
            }

            cursor = number;
        }

        var order = values.GetValueOrDefault("order", "desc");
        if (order is not ("asc" or "desc"))
        {
            return Refuse("order", order, "desc (the newest first), asc (the oldest first)");
        }

        // A program that goes on from the number of a line, as on a single node, gets this node's trail.
        return NodesOf(values) is { } nodes && (cursor is not < MergedTrails.FirstCursor || values.ContainsKey("node"))
            ? SendMergedAsync(context, connection, nodes, new TrailRequest(TrailRequestKind.Page, query, limit, cursor, order == "asc"))
            : SendAsync(context, connection, "application/json", (turn, body) => AuditReader.Page(Files, Folder, query, limit, cursor, order == "asc", turn.Pass).Write(body));
    }

    private async Task<HttpProblem?> SendMergedAsync(HttpContext context, AdminConnection connection, IReadOnlyList<int> nodes, TrailRequest request)
    {
        var page = await Cluster!.PageAsync(nodes, request, context.RequestAborted).ConfigureAwait(false);
        NameMissingNodes(context.Response, page.MissingNodes);
        return await SendAsync(context, connection, "application/json", (_, body) => page.Write(body)).ConfigureAwait(false);
    }
}

/// <summary>All events that match, archives included, the oldest first. They are sent while they are read.</summary>
public sealed class AuditExportEndpoint(IFiles files, string? folder, TrailReaders readers) : AuditEndpoint(files, folder, readers)
{
    public override string Path => "/api/v1/audit/export";

    protected override IReadOnlyList<string> OwnParameters { get; } = ["format"];

    protected override Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection, AuditQuery query, IReadOnlyDictionary<string, string> values)
    {
        var name = values.GetValueOrDefault("format", AuditFormat.Json.Name);
        if (AuditFormats.Find(name) is not { } format)
        {
            return Refuse("format", name, string.Join(", ", AuditFormats.Names));
        }

        context.Response.Headers.ContentDisposition = $"attachment; filename=\"audit.{name}\"";
        var type = format switch { AuditFormat.Csv => "text/csv; charset=utf-8", AuditFormat.JsonLines => "application/jsonl", _ => "application/json" };
        return NodesOf(values) is { } nodes
            ? SendMergedAsync(nodes)
            : SendAsync(context, connection, type, (turn, body) => AuditExport.Write(AuditReader.All(Files, Folder, query, turn.Pass), format, body));

        async Task<HttpProblem?> SendMergedAsync(IReadOnlyList<int> asked)
        {
            await Cluster!.ExportAsync(
                asked,
                query,
                (missing, events) =>
                {
                    NameMissingNodes(context.Response, missing);
                    if (missing.Count > 0)
                    {
                        // The header is lost when the file is saved.
                        context.Response.Headers.ContentDisposition = $"attachment; filename=\"audit-without-node-{string.Join('-', missing)}.{name}\"";
                    }

                    return SendAsync(context, connection, type, (turn, body) => AuditExport.Write(events(turn), format, body));
                },
                context.RequestAborted).ConfigureAwait(false);
            return null;
        }
    }
}
