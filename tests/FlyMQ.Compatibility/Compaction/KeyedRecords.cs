using System.Text;
using FlyMQ.Compatibility.Clients;

namespace FlyMQ.Compatibility.Compaction;

/// <summary>Writes to one partition, and remembers what a compacted copy has to have.</summary>
internal sealed class KeyedRecords(string topic)
{
    private readonly Dictionary<string, TestRecord> _latest = [];

    /// <summary>With these, a pass follows each write, also over the last segment.</summary>
    public static Dictionary<string, string> Eager =>
        new()
        {
            ["cleanup.policy"] = "compact",
            ["max.compaction.lag.ms"] = "1",
            ["delete.retention.ms"] = "3600000",
        };

    public long EndOffset { get; private set; }

    /// <summary>A record with all that compaction has to keep.</summary>
    public static string Describe(TestRecord record) =>
        $"{record.Offset} {record.KeyText}={record.ValueText ?? "deleted"} at {record.Timestamp} "
        + string.Concat(record.Headers.Select(header => $"{header.Name}:{Encoding.UTF8.GetString(header.Value!)}"));

    public List<string> Expected(bool withTombstones) =>
        [.. _latest.Values.Where(r => withTombstones || r.Value is not null).OrderBy(r => r.Offset).Select(Describe)];

    /// <summary>Each call has a producer of its own. Negative keys are deleted.</summary>
    public async Task SendAsync(IKafkaClient client, IEnumerable<int> keys, Codec codec = Codec.None)
    {
        var firstMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 60_000;
        List<TestRecord> records = [];
        foreach (var key in keys)
        {
            var record = TestRecord.Of($"key-{Math.Abs(key)}", key < 0 ? null : $"value-{EndOffset}") with
            {
                Partition = 0,
                Offset = EndOffset,
                Timestamp = firstMs + records.Count,
                Headers = [("n", Encoding.UTF8.GetBytes($"{EndOffset++}"))],
            };
            records.Add(_latest[record.KeyText!] = record);
        }

        await using var producer = await client.OpenProducerAsync(new() { Idempotent = true, Codec = codec });
        await producer.SendAsync(topic, records);
    }
}
