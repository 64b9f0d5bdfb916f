using System.Text;
using System.Text.Json;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

public sealed class AuditReaderTests : IDisposable
{
    private static readonly DateTimeOffset Start = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly TrailFolder _folder = new();
    private readonly FakeTimeProvider _time = new(Start);

    /// <summary>Three days with ten events each. The first two days are in archives, the first one compressed.</summary>
    public AuditReaderTests()
    {
        _folder.Options = _folder.Options with { CheckpointLines = 4 };
        using var writer = _folder.Writer(_time);
        for (var day = 0; day < 3; day++)
        {
            for (var i = 0; i < 10; i++)
            {
                var (type, user) = i % 2 == 0 ? (AuditType.AuthFailure, "alice") : (AuditType.TopicCreate, "bob");
                var happened = new AuditEvent(type, new AuditOrigin(user, "10.0.0." + i), $"Topic:t{day}{i}", "Create", i % 2 == 0 ? AuditResult.Failure : AuditResult.Success);
                writer.Append([new TrailEntry(happened, _time.GetUtcNow())]);
                _time.Advance(TimeSpan.FromMinutes(1));
            }

            _time.Advance(TimeSpan.FromDays(1) - TimeSpan.FromMinutes(10));
            if (day == 1)
            {
                new TrailArchives(OsFiles.Instance, _folder.Options, _time).Compress();
            }
        }

        Assert.Equal(3, _folder.Names.Count(n => n.Contains(".log", StringComparison.Ordinal)));
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_newest_events_come_first_page_by_page()
    {
        var all = new List<string>();
        long? cursor = null;
        do
        {
            var page = AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery(), 7, cursor);
            Assert.InRange(page.Records.Count, 1, 7);
            all.AddRange(page.Records.Select(r => r.Resource));
            cursor = page.Next;
        }
        while (cursor is not null);
        Assert.Equal(Enumerable.Range(0, 30).Reverse().Select(i => $"Topic:t{i:D2}"), all);
    }

    [Fact]
    public void The_oldest_events_come_first_if_somebody_wants_them_so()
    {
        var first = AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery { User = "bob" }, 8, oldestFirst: true);
        Assert.Equal(["Topic:t01", "Topic:t03"], first.Records.Take(2).Select(r => r.Resource));
        var second = AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery { User = "bob" }, 8, first.Next, oldestFirst: true);
        Assert.Equal((7, null), (second.Records.Count, second.Next));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_page_ends_early_where_lines_are_long(bool oldestFirst)
    {
        var changes = Enumerable.Range(0, 100).Select(i => new AuditChange($"key{i}", new string('a', 500), null)).ToList();
        using (var writer = _folder.Writer(_time))
        {
            for (var i = 0; i < 200; i++)
            {
                writer.Append([new TrailEntry(new AuditEvent(AuditType.AclChange, new AuditOrigin("carol", "::1"), $"Topic:long{i}", "Alter") { Changes = changes }, _time.GetUtcNow())]);
            }
        }

        var all = new List<string>();
        long? cursor = null;
        do
        {
            var page = AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery { User = "carol" }, AuditReader.MaxPerPage, cursor, oldestFirst);
            Assert.InRange(page.Records.Sum(r => r.Line.Length), 1, 1200 * 1024);
            all.AddRange(page.Records.Select(r => r.Resource));
            cursor = page.Next;
        }
        while (cursor is not null);
        var expected = Enumerable.Range(0, 200).Select(i => $"Topic:long{i}");
        Assert.Equal(oldestFirst ? expected : expected.Reverse(), all);
    }

    [Fact]
    public void A_reader_whose_client_is_gone_gives_up_before_the_end()
    {
        using (var writer = _folder.Writer(_time))
        {
            writer.Append(TrailFolder.Entries(_time, Enumerable.Range(0, 2500).Select(i => $"many{i}")));
        }

        var pauses = 0;
        Assert.Empty(AuditReader.All(OsFiles.Instance, _folder.Options.Folder, new AuditQuery { User = "nobody" }, () => pauses++));
        Assert.Equal(2, pauses);
        Assert.Throws<OperationCanceledException>(() => AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery(), 10, pause: () => throw new OperationCanceledException()));
    }

    [Fact]
    public void A_page_can_be_read_again_from_its_JSON()
    {
        var page = AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, new AuditQuery(), 3);
        foreach (var written in new[] { page, new AuditPage([], Next: null) })
        {
            using var json = new MemoryStream();
            written.Write(json);
            var read = AuditPage.Read(json.ToArray());
            Assert.Equal(written.Next, read.Next);
            Assert.Equal(written.Records.Select(r => Encoding.UTF8.GetString(r.Line.Span)), read.Records.Select(r => Encoding.UTF8.GetString(r.Line.Span)));
        }

        Assert.Throws<InvalidDataException>(() => AuditPage.Read("{}"u8.ToArray()));
    }

    // The values that people type in a URL or after an option.
    [Theory]
    [InlineData("type", "auth", true)]
    [InlineData("type", "auth.success", true)]
    [InlineData("type", "auth.", false)]
    [InlineData("result", "denied", true)]
    [InlineData("result", "Denied", false)]
    [InlineData("start", "2026-01-01T00:00:00+02:00", true)]
    [InlineData("end", "soon", false)]
    [InlineData("client_ip", "::1", true)]
    public void A_value_that_cannot_match_is_refused(string name, string value, bool isAccepted) =>
        Assert.Equal(isAccepted, AuditParameter.All.Single(p => p.Name == name).AddTo(new AuditQuery(), value) is not null);

    [Fact]
    public void Each_filter_counts()
    {
        Assert.Equal(15, Count(new AuditQuery { Type = "auth.failure" }));
        Assert.Equal(15, Count(new AuditQuery { Type = "auth" }));
        Assert.Equal(0, Count(new AuditQuery { Type = "au" }));
        Assert.Equal(15, Count(new AuditQuery { User = "bob" }));
        Assert.Equal(3, Count(new AuditQuery { ClientIp = "10.0.0.5" }));
        Assert.Equal(15, Count(new AuditQuery { Result = "failure" }));
        Assert.Equal(1, Count(new AuditQuery { Resource = "t17" }));
        Assert.Equal(1, Count(new AuditQuery { Resource = "Topic:t17" }));
        Assert.Equal(0, Count(new AuditQuery { Resource = "Group:t17" }));
        Assert.Equal(20, Count(new AuditQuery { Start = Start.AddDays(1) }));
        Assert.Equal(5, Count(new AuditQuery { Start = Start.AddDays(1), End = Start.AddDays(1).AddMinutes(5) }));
        Assert.InRange(Count(new AuditQuery { Type = "audit.checkpoint" }), 7, 12);
    }

    [Fact]
    public void An_export_of_lines_is_what_the_files_have()
    {
        var lines = Encoding.UTF8.GetString(Export(AuditFormat.JsonLines)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(_folder.Lines().Where(l => !l.Contains("audit.checkpoint", StringComparison.Ordinal)), lines);
        using var json = JsonDocument.Parse(Export(AuditFormat.Json));
        Assert.Equal(lines, json.RootElement.EnumerateArray().Select(e => e.GetRawText()));
        Assert.Equal(0, JsonDocument.Parse(Export(AuditFormat.Json, new AuditQuery { User = "nobody" })).RootElement.GetArrayLength());
    }

    [Fact]
    public void No_text_in_a_csv_export_is_a_formula()
    {
        using (var writer = _folder.Writer(_time))
        {
            writer.Append([new TrailEntry(new AuditEvent(AuditType.AuthFailure, new AuditOrigin("=HYPERLINK(\"http://evil\",\"x\")", "::1"), "@SUM(1,2)", "-1"), _time.GetUtcNow())]);
        }

        var rows = Encoding.UTF8.GetString(Export(AuditFormat.Csv)).Split("\r\n");
        Assert.Equal("id,timestamp,type,user,client_ip,resource,action,result,details,node_id,seq,prev,hash", rows[0]);
        Assert.Equal((33, ""), (rows.Length, rows[^1]));
        Assert.Contains(""",auth.failure,"'=HYPERLINK(""http://evil"",""x"")",::1,"'@SUM(1,2)",'-1,success,""", rows[31], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a;=1+1;", "\"a;'=1+1;\"")]
    [InlineData("a\t@SUM(1)", "\"a\t'@SUM(1)\"")]
    [InlineData("a\n-1;b", "\"a\n'-1;b\"")]
    [InlineData("a; \"+1\"", "\"a;' \"\"+1\"\"\"")]
    [InlineData(" =1", "' =1")]
    [InlineData("CN=a-b", "CN=a-b")]
    public void No_cell_is_a_formula_wherever_a_spreadsheet_splits_a_csv_export(string name, string field)
    {
        using (var writer = _folder.Writer(_time))
        {
            writer.Append([new TrailEntry(new AuditEvent(AuditType.AuthFailure, new AuditOrigin(name, "::1", name), "User:" + name, "Authenticate"), _time.GetUtcNow())]);
        }

        var csv = Encoding.UTF8.GetString(Export(AuditFormat.Csv));
        Assert.Contains($",auth.failure,{field},::1,", csv, StringComparison.Ordinal);
        Assert.All(csv.Split(';', '\t', '\n'), cell => Assert.DoesNotMatch("^[ \"]*[-=+@]", cell));
    }

    private int Count(AuditQuery query)
    {
        var all = AuditReader.All(OsFiles.Instance, _folder.Options.Folder, query).Count();
        Assert.Equal(all, AuditReader.Page(OsFiles.Instance, _folder.Options.Folder, query, 100).Records.Count);
        return all;
    }

    private byte[] Export(AuditFormat format, AuditQuery? query = null)
    {
        using var output = new MemoryStream();
        AuditExport.Write(AuditReader.All(OsFiles.Instance, _folder.Options.Folder, query ?? new AuditQuery()), format, output);
        return output.ToArray();
    }
}
