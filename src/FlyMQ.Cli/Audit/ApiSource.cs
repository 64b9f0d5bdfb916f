using System.Globalization;
using System.Runtime.CompilerServices;
using FlyMQ.Cli.Connections;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary>Asks a broker's admin API.</summary>
internal sealed class ApiSource(ApiClient api) : IAuditSource
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _toldMissing = [];

    public bool IsIncomplete => _toldMissing.Count > 0;

    public async Task<AuditPage> PageAsync(EventFilter filter, int limit, long? cursor, bool oldestFirst, CancellationToken cancellation)
    {
        var path = string.Create(CultureInfo.InvariantCulture, $"api/v1/audit/events?limit={limit}&cursor={cursor}&order={(oldestFirst ? "asc" : "desc")}{filter.Parameters}");
        await using var answer = await GetAsync(path, cancellation);
        using var json = new MemoryStream();
        await answer.CopyToAsync(json, cancellation);
        return AuditPage.Read(json.ToArray());
    }

    public async Task ExportAsync(EventFilter filter, AuditFormat format, Stream output, CancellationToken cancellation)
    {
        await using var answer = await GetAsync($"api/v1/audit/export?format={format.Name}{filter.Parameters}", cancellation);
        await answer.CopyToAsync(output, cancellation);
    }

    public async IAsyncEnumerable<AuditRecord> FollowAsync(EventFilter filter, int earlier, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var shown = 0L;
        var page = await PageAsync(filter, earlier, cursor: null, oldestFirst: false, cancellation);
        page = page with { Records = [.. page.Records.Reverse()], Next = null };
        if (page.Nodes.Count > 0)
        {
            await foreach (var record in FollowClusterAsync(filter, page, cancellation))
            {
                yield return record;
            }
        }

        while (!cancellation.IsCancellationRequested)
        {
            foreach (var record in page.Records)
            {
                yield return record;
                shown = record.Seq;
            }

            if (page.Next is null)
            {
                await Task.Delay(Interval, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (!cancellation.IsCancellationRequested)
            {
                page = await PageAsync(filter, AuditReader.MaxPerPage, shown, oldestFirst: true, cancellation);
            }
        }
    }

    // Each node has a cursor of its own, because its clock may be behind the others', and it may be away for a while.
    private async IAsyncEnumerable<AuditRecord> FollowClusterAsync(EventFilter filter, AuditPage earlier, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var records = earlier.Records;
        var cursors = earlier.Nodes.ToDictionary(node => node, _ => records.Count == 0 ? (long?)null : MergedTrails.CursorOf(records[^1]));
        var hasMore = false;
        while (!cancellation.IsCancellationRequested)
        {
            foreach (var record in records)
            {
                yield return record;
            }

            await Task.Delay(hasMore ? TimeSpan.Zero : Interval, cancellation);
            List<AuditPage> pages = [];
            foreach (var node in earlier.Nodes)
            {
                pages.Add(await PageAsync(filter with { Parameters = $"{filter.Parameters}&node={node}" }, AuditReader.MaxPerPage, cursors[node], oldestFirst: true, cancellation));
                cursors[node] = pages[^1].Records is [.., var last] ? MergedTrails.CursorOf(last) : cursors[node];
            }

            (records, hasMore) = ([.. MergedTrails.All([.. pages.Select(page => page.Records)])], pages.Exists(page => page.Next is not null));
        }
    }

    private async Task<Stream> GetAsync(string path, CancellationToken cancellation)
    {
        var response = await api.SendAsync(path, cancellation);
        foreach (var nodes in response.Headers.TryGetValues(MergedTrails.MissingNodesHeader, out var values) ? values : [])
        {
            if (_toldMissing.Add(nodes))
            {
                await Console.Error.WriteLineAsync($"flymq-cli: The events of these nodes are missing, because they did not answer: {nodes}");
            }
        }

        return await response.Content.ReadAsStreamAsync(cancellation);
    }
}
