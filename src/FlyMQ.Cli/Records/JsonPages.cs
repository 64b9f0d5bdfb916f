using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;

namespace FlyMQ.Cli.Records;

/// <summary>Lets the broker search, order and merge the records, and gets them as JSON.</summary>
/// <param name="key">The whole key of a search. An earlier broker ignores an empty one.</param>
internal sealed class JsonPages(AdminCalls api, ApiPath path, string? key) : IRecordPages
{
    private string? _cursor;

    public long Scanned { get; private set; }

    public long Remaining { get; private set; }

    public IReadOnlyList<int> Offline { get; private set; } = [];

    public async Task ReadAsync(RecordOutput output, long limit, bool waits)
    {
        var page = await api.GetAsync<RecordPage>(
            path.With("limit", Math.Min(limit - output.Count, AdminCalls.MaxPerPage))
                .With("cursor", _cursor)
                .With("wait_ms", waits ? IRecordPages.WaitMs : null)
        );
        (_cursor, Scanned, Remaining) = (page.Next, Scanned + page.ScannedRecords, page.Remaining);
        Offline = page.OfflinePartitions ?? [];
        foreach (var record in page.Records.Where(record => key != "" || record.Key == "" || record.KeyJson == "\"\""))
        {
            output.Write(record);
        }
    }

    public void Dispose()
    {
        // A cursor holds nothing at the broker.
    }
}
