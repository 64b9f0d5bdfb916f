using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Writing;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Security.Tests.Audit;

public sealed class LineWriterTests : IDisposable
{
    private static readonly DateTimeOffset Time = new DateTimeOffset(2026, 3, 1, 12, 30, 15, TimeSpan.Zero).AddMicroseconds(123_456);

    private readonly TrailFolder _folder = new();
    private readonly CheckpointSigner _signer;
    private readonly LineWriter _writer;

    public LineWriterTests()
    {
        _signer = CheckpointSigner.Open(OsFiles.Instance, _folder.Options.KeyPath);
        _writer = new LineWriter(nodeId: 3, _signer);
    }

    public void Dispose()
    {
        _writer.Dispose();
        _signer.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void A_line_has_the_documented_fields_in_their_order()
    {
        var line = Line(new AuditEvent(AuditType.TopicModify, new AuditOrigin("ålice", "10.0.0.7", "admin-1", "clients") { Api = "IncrementalAlterConfigs" }, "Topic:orders", "AlterConfigs")
        {
            Changes = [new("retention.ms", null, "1000"), new("cleanup.policy", "delete", "compact")],
        });
        var zeros = new string('0', 64);
        var body = """{"id":"019ca960-bc53-71c8-8000-0c0000000001","timestamp":"2026-03-01T12:30:15.123456Z","type":"topic.modify","user":"ålice","client_ip":"10.0.0.7","resource":"Topic:orders","action":"AlterConfigs","result":"success","details":{"client_id":"admin-1","listener":"clients","api":"IncrementalAlterConfigs","changes":[{"key":"retention.ms","old":null,"new":"1000"},{"key":"cleanup.policy","old":"delete","new":"compact"}]},"node_id":3,"seq":1,"prev":"ZEROS" """
            .TrimEnd().Replace("ZEROS", zeros, StringComparison.Ordinal);
        Assert.Equal($"{body},\"hash\":\"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(body)))}\"}}\n", line);
    }

    [Fact]
    public void Every_type_of_event_fits_the_schema()
    {
        foreach (var type in AuditType.All)
        {
            AuditSchema.Check(Line(new AuditEvent(type, AuditOrigin.Broker, "Cluster:kafka-cluster", "Alter", AuditResult.Denied) { Mechanism = "PLAIN", Error = "no" }));
        }
    }

    [Fact]
    public void A_line_stays_below_its_bound_whatever_clients_send()
    {
        var hostile = new string('\u0001', 40_000);
        var lines = Lines(new AuditEvent(AuditType.TopicModify, new AuditOrigin(hostile, hostile, hostile, hostile) { Api = hostile }, hostile, hostile)
        {
            Error = hostile, Mechanism = hostile, Changes = [.. Enumerable.Repeat(new AuditChange(hostile, hostile, hostile), 2)],
        });
        Assert.All(lines, AuditSchema.Check);
        Assert.All(lines, line => Assert.InRange(Encoding.UTF8.GetByteCount(line), 24 * 1024, LineWriter.MaxBytes));
    }

    [Fact]
    public void Many_changes_go_on_in_further_lines()
    {
        List<AuditChange> changes = [.. Enumerable.Range(0, 200).Select(i => new AuditChange($"User:{i}{new string('x', 500)}", null, "Allow")), new("User:mallory", null, "Allow")];
        var lines = Lines(TrailFolder.Event("orders") with { Changes = changes });
        Assert.Equal(changes, ChangesOf(lines));
        Assert.All(lines, (line, i) => Assert.Contains($"\"part\":{i + 1},\"parts\":{lines.Count}}}", line, StringComparison.Ordinal));
        Assert.All(lines, line => Assert.InRange(Encoding.UTF8.GetByteCount(line), 1, LineWriter.MaxBytes));
    }

    [Fact]
    public void Long_texts_of_a_change_go_on_in_further_pieces()
    {
        var (name, faces) = (new string('n', 600), "a" + string.Concat(Enumerable.Repeat("\U0001F600", 9000)));
        List<AuditChange> changes = [new(new string('k', 513), null, faces), new("short", new string('o', 1024), "")];
        var lines = Lines(TrailFolder.Event(name) with { Changes = changes });
        Assert.All(lines, AuditSchema.Check);
        Assert.Equal([new("resource", "Topic:" + name, "Topic:" + name), .. changes], ChangesOf(lines));
    }

    [Fact]
    public void A_name_that_is_cut_ends_with_the_hash_of_the_whole_name()
    {
        var name = new string('u', 600) + "mallory";
        using var json = JsonDocument.Parse(Line(TrailFolder.Event("orders") with { Origin = new AuditOrigin(name, "::1") }));
        Assert.Equal($"{name[..447]}…{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))}", json.RootElement.GetProperty("user").GetString());
    }

    [Theory]
    [InlineData("half a pair \ud800")]
    [InlineData("quote \" backslash \\ line\nbreak")]
    [InlineData("\",\"seq\":7,\"prev\":\"")]
    [InlineData("\u2028\u0085\u001b[31m\u0000")]
    public void Any_name_stays_within_its_field_and_its_line(string name)
    {
        var line = Line(new AuditEvent(AuditType.AuthFailure, new AuditOrigin(name, "::1"), name, "Authenticate", AuditResult.Failure));
        AuditSchema.Check(line);
        Assert.Single(line.TrimEnd('\n').Split('\n', '\u2028', '\u0085', '\0', '\u001b'));
        using var json = JsonDocument.Parse(line);
        Assert.Equal(name.Replace('\ud800', '\ufffd'), json.RootElement.GetProperty("user").GetString());
        Assert.True(ChainSeal.TryRead(Encoding.UTF8.GetBytes(line.TrimEnd('\n')), out var seal) && seal.IsIntact && seal.Seq == 1);
    }

    [Fact]
    public void Ids_sort_by_time_and_then_by_number()
    {
        var output = new ArrayBufferWriter<byte>();
        var head = ChainHead.Start;
        foreach (var time in new[] { Time, Time, Time.AddMicroseconds(1), Time.AddMilliseconds(1), Time.AddDays(1) })
        {
            head = _writer.Write(new TrailEntry(TrailFolder.Event("a"), time), head, output);
        }

        string[] ids = [.. Encoding.UTF8.GetString(output.WrittenSpan).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(l => l.Substring(7, 36))];
        Assert.Equal(5, ids.Distinct().Count());
        Assert.Equal(ids.Order(StringComparer.Ordinal), ids);
    }

    /// <summary>The changes of an event's lines, put together as the schema says.</summary>
    private static List<AuditChange> ChangesOf(IEnumerable<string> lines)
    {
        var changes = new List<AuditChange>();
        foreach (var piece in lines.SelectMany(l => JsonElement.Parse(l).GetProperty("details").GetProperty("changes").EnumerateArray()))
        {
            var (key, old, now) = (piece.GetProperty("key").GetString()!, piece.GetProperty("old").GetString(), piece.GetProperty("new").GetString());
            if (piece.TryGetProperty("continues", out _))
            {
                changes[^1] = new(changes[^1].Key + key, old is null ? null : changes[^1].Old + old, now is null ? null : changes[^1].New + now);
            }
            else
            {
                changes.Add(new(key, old, now));
            }
        }

        return changes;
    }

    private List<string> Lines(AuditEvent happened) => EventLines.Of([happened]).ConvertAll(Line);

    private string Line(AuditEvent happened)
    {
        var output = new ArrayBufferWriter<byte>();
        _writer.Write(new TrailEntry(happened, Time), ChainHead.Start, output);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
