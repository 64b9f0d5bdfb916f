using System.Globalization;
using System.Runtime.CompilerServices;
using FlyMQ.Cli.Connections;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary>Asks a broker's admin API.</summary>
internal sealed class ApiSource(ApiClient api) : IAuditSource
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public async Task<AuditPage> PageAsync(EventFilter filter, int limit, long? cursor, bool oldestFirst, CancellationToken cancellation)
    {
        var path = string.Create(CultureInfo.InvariantCulture, $"api/v1/audit/events?limit={limit}&cursor={cursor}&order={(oldestFirst ? "asc" : "desc")}{filter.Parameters}");
        await using var answer = await api.GetAsync(path, cancellation);
        using var json = new MemoryStream();
        await answer.CopyToAsync(json, cancellation);
        return AuditPage.Read(json.ToArray());
    }

    public async Task ExportAsync(EventFilter filter, AuditFormat format, Stream output, CancellationToken cancellation)
    {
        await using var answer = await api.GetAsync($"api/v1/audit/export?format={format.Name}{filter.Parameters}", cancellation);
        await answer.CopyToAsync(output, cancellation);
    }

    public async IAsyncEnumerable<AuditRecord> FollowAsync(EventFilter filter, int earlier, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var shown = 0L;
        var page = await PageAsync(filter, earlier, cursor: null, oldestFirst: false, cancellation);
        page = page with { Records = [.. page.Records.Reverse()], Next = null };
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
}
