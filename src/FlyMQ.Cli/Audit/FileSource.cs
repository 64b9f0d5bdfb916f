using System.Runtime.CompilerServices;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary>Reads the trail's files, so it needs no broker.</summary>
internal sealed class FileSource(string folder) : IAuditSource
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    public bool IsIncomplete { get; init; }

    public Task<AuditPage> PageAsync(EventFilter filter, int limit, long? cursor, bool oldestFirst, CancellationToken cancellation) =>
        Task.FromResult(IsIncomplete && cursor >= MergedTrails.FirstCursor
            ? AuditReader.PageByTime(OsFiles.Instance, folder, filter.Query, limit, cursor, oldestFirst)
            : AuditReader.Page(OsFiles.Instance, folder, filter.Query, limit, cursor, oldestFirst));

    public Task ExportAsync(EventFilter filter, AuditFormat format, Stream output, CancellationToken cancellation)
    {
        AuditExport.Write(AuditReader.All(OsFiles.Instance, folder, filter.Query), format, output);
        return Task.CompletedTask;
    }

    public async IAsyncEnumerable<AuditRecord> FollowAsync(EventFilter filter, int earlier, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // The position is taken first, so that no event is missed in between. Those that come twice are known by their number.
        using var follower = new TrailFollower(OsFiles.Instance, folder);
        var shown = 0L;
        foreach (var record in AuditReader.Page(OsFiles.Instance, folder, filter.Query, earlier).Records.Reverse())
        {
            yield return record;
            shown = record.Seq;
        }

        while (!cancellation.IsCancellationRequested)
        {
            foreach (var record in follower.New(filter.Query).Where(r => r.Seq > shown))
            {
                yield return record;
            }

            await Task.Delay(Interval, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
