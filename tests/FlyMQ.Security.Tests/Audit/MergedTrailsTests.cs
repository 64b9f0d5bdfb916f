using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>The trails of a cluster's nodes.</summary>
public sealed class MergedTrailsTests : IDisposable
{
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly TrailFolder[] _folders = [new(), new(), new()];

    public void Dispose() => Array.ForEach(_folders, folder => folder.Dispose());

    [Theory]
    [InlineData(1, true)]
    [InlineData(1, false)]
    [InlineData(7, true)]
    [InlineData(7, false)]
    [InlineData(1000, false)]
    public void Pages_have_every_event_once_in_the_order_of_time(int limit, bool oldestFirst)
    {
        // Requests with many events, equal times on several nodes, and archives.
        var random = new Random(limit);
        List<string> written = [];
        foreach (var (node, folder) in _folders.Index())
        {
            using var writer = WriterOf(folder, node, rotateBytes: 8000);
            for (var ms = 0; ms < 20; ms += random.Next(1, 4))
            {
                var topics = Enumerable.Range(0, random.Next(1, 9)).Select(i => $"{node}-{ms}-{i}").ToList();
                writer.Append([
                    .. topics.Select(topic => new TrailEntry(TrailFolder.Event(topic), Start.AddMilliseconds(ms))),
                ]);
                written.AddRange(topics.Select(topic => $"Topic:{topic}"));
            }
        }

        var exported = MergedTrails
            .All([.. _folders.Select(f => AuditReader.All(OsFiles.Instance, f.Options.Folder, new AuditQuery()))])
            .ToList();
        Assert.Equal(written.Order(), exported.Select(record => record.Resource).Order());
        Assert.Equal(
            exported.Select(record => record.Timestamp).Order(StringComparer.Ordinal),
            exported.Select(record => record.Timestamp)
        );
        var expected = exported.Select(record => record.Resource);
        Assert.Equal(oldestFirst ? expected : expected.Reverse(), Paged(_folders, limit, oldestFirst));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_clock_that_was_set_back_hides_no_event(bool oldestFirst)
    {
        using (var writer = WriterOf(_folders[0], node: 0))
        {
            writer.Append([
                .. ((int[])[30, 40, 10, 20, 50]).Select(s => new TrailEntry(
                    TrailFolder.Event($"{s}"),
                    Start.AddSeconds(s)
                )),
            ]);
        }

        string[] expected = ["Topic:10", "Topic:20", "Topic:30", "Topic:40", "Topic:50"];
        Assert.Equal(
            oldestFirst ? expected : expected.AsEnumerable().Reverse(),
            Paged(_folders[..1], limit: 2, oldestFirst)
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_empty_trail_passes_only_in_a_new_folder_and_never_with_an_old_head(bool isInNewFolder)
    {
        var (folder, known) = (_folders[0], new ChainHead(41, new string('a', 64)));
        folder.Options = folder.Options with { IsInNewFolder = isInNewFolder };
        using (var writer = folder.Writer(TimeProvider.System, known))
        {
            writer.Append(TrailFolder.Entries(TimeProvider.System, "orders"));
            writer.Sign();
        }

        var verified = folder.Verify();
        Assert.Equal(
            isInNewFolder ? null : "Lines 1 to 41 were removed. Retention has not deleted them.",
            verified.Problem?.Text
        );
        Assert.Equal((42, isInNewFolder ? 41 : 0), (verified.FirstSeq, verified.LostThrough));
        Assert.NotNull(folder.Verify(known).Problem);
    }

    private static TrailWriter WriterOf(TrailFolder folder, int node, long rotateBytes = 1 << 20) =>
        new(
            OsFiles.Instance,
            folder.Options with
            {
                HasDistinctTimes = true,
                RotateBytes = rotateBytes,
            },
            node,
            new LateClock(),
            ChainHead.Start
        );

    private static List<string> Paged(TrailFolder[] folders, int limit, bool oldestFirst)
    {
        List<string> paged = [];
        long? cursor = null;
        do
        {
            var pages = folders.Select(f =>
                AuditReader.PageByTime(OsFiles.Instance, f.Options.Folder, new AuditQuery(), limit, cursor, oldestFirst)
            );
            var page = MergedTrails.Page([.. pages], limit, oldestFirst);
            Assert.InRange(page.Records.Count, 1, Math.Max(limit, folders.Length));
            paged.AddRange(page.Records.Select(record => record.Resource));
            cursor = page.Next;
        } while (cursor is not null);
        return paged;
    }

    /// <summary>Archives are named after it, so it is later than all events.</summary>
    private sealed class LateClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => Start.AddMilliseconds(20);
    }
}
