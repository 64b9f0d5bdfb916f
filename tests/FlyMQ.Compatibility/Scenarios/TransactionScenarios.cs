using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;

namespace FlyMQ.Compatibility.Scenarios;

/// <summary>For clients that have transactions.</summary>
public abstract class TransactionScenarios : ClientScenarios
{
    private const int Partitions = 3;
    private const int RecordsOfRun = 90;

    [Fact]
    [Covers(Feature.Transactions)]
    public async Task Consume_transform_produce_gives_each_record_once_despite_aborts_and_a_new_instance()
    {
        var (input, output, group) = (await NewTopicAsync(Partitions), await NewTopicAsync(Partitions), Unique("etl"));
        List<TestRecord> records =
        [
            .. Enumerable
                .Range(0, 2 * RecordsOfRun)
                .Select(n => TestRecord.Of($"k{n}", $"value {n}") with { Partition = n % Partitions }),
        ];

        // The second instance begins at the offsets that the first one's transactions have committed.
        var aborted = 0;
        foreach (var run in records.Chunk(RecordsOfRun))
        {
            await ProduceAsync(input, run);
            aborted += await Client.TransformAsync(new Transformation(input, output, group, run.Length));
        }

        var read = await Client.ReadCommittedAsync(output, records.Count, ReadLimit);
        Assert.Equal(
            records.OrderBy(r => r.Partition).Select(r => (r.Partition, r.KeyText, r.ValueText?.ToUpperInvariant())),
            read.OrderBy(r => r.Partition).Select(r => (r.Partition, r.KeyText, r.ValueText))
        );
        // The reader has passed over the aborted records, and over markers.
        Assert.NotEqual(0, aborted);
        Assert.True(read.GroupBy(r => r.Partition).Sum(p => p.Max(r => r.Offset) + 1) > records.Count + aborted);
        var ends = records.CountBy(r => r.Partition!.Value).Select(p => (p.Key, (long)p.Value)).Order().ToList();
        await Until.TrueAsync("the group has committed the ends of its input", async () =>
            ends.SequenceEqual((await Client.CommittedAsync(group, input)).Select(p => (p.Key, p.Value)).Order())
        );
    }
}
