using FlyMQ.Admin.Contracts;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Trait("long", "cluster")]
public sealed class OfflineRecordsTests
{
    [Fact]
    public async Task Pages_name_an_offline_partition_and_their_cursors_keep_its_place()
    {
        await using var cluster = await ThreeNodes.StartAsync();
        var api = cluster[1];
        using var kafka = new Kafka(cluster.PortOf(1));
        await ThreeNodes.CreateAsync(kafka, "split", 1, 3);
        var epoch = SharedBroker.Epoch;
        await kafka.ProduceAsync(
            "split",
            [(0, epoch + 9, null, "near"), (1, epoch, null, "old"), (1, epoch + 9, null, "new")]
        );
        await cluster.StopAsync(3);
        await api.UntilAsync<ClusterInfo>("cluster", c => c.OfflinePartitions == 1);

        (string Query, string Later)[] cases =
        [
            ("order=asc", "old new"),
            ("order=desc", "new old"),
            ("from=-1", "new"),
            ("until=1", "old"),
            ($"from={SharedBroker.TimeAt(epoch + 5)}", "new"),
        ];
        List<RecordPage> pages = [];
        foreach (var (query, _) in cases)
        {
            pages.Add(await api.GetAsync<RecordPage>($"topics/split/records?{query}"));
        }

        Assert.All(pages, page =>
            Assert.Equal(("near", 1, false), (ValuesOf(page), Assert.Single(page.OfflinePartitions!), page.End))
        );
        Assert.Equal(
            [3],
            (await api.GetAsync<Page<OpenTransactionInfo>>("topics/split/open-transactions")).MissingNodes
        );
        await api.RefusesAsync($"GET topics/split/records?cursor={pages[0].Next}", null, 503, "Partition 1 of split");

        await cluster.StartAsync(3);
        await api.UntilAsync<ClusterInfo>("cluster", c => c.OfflinePartitions == 0);
        foreach (var ((query, later), page) in cases.Zip(pages))
        {
            var rest = await api.GetAsync<RecordPage>($"topics/split/records?{query}&cursor={page.Next}");
            Assert.Equal((query, later, true), (query, ValuesOf(rest), rest.End));
        }
    }

    private static string ValuesOf(RecordPage page) => string.Join(' ', page.Records.Select(record => record.Value));
}
