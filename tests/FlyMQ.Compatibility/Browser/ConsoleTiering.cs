using FlyMQ.TestKit.Stores;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleTiering
{
    [Fact]
    public async Task A_tiered_topic_shows_its_remote_bytes_and_is_in_the_trash_until_it_is_purged()
    {
        await using var store = await LocalStore.StartAsync("minio");
        await using var broker = await ConsoleTab.StartBrokerAsync([
            .. store.Settings.Select(setting => (setting.Key, setting.Value)),
            ("tiering.max_lag_ms", "0"),
        ]);
        using var kafka = new KafkaView(broker.Address);
        await kafka.Admin.CreateTopicsAsync([
            new()
            {
                Name = "orders",
                NumPartitions = 1,
                Configs = new() { ["remote.storage.enable"] = "true" },
            },
        ]);
        await kafka.ProduceAsync("orders", new string('x', 1 << 19));
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.GoToAsync("topics/orders/partitions");
        await Expect(tab.Main.Locator(".page-head")).ToContainTextAsync("512 KiB local · 512 KiB remote");
        await Expect(tab.Rows().Locator("td").Nth(8)).ToHaveTextAsync("512 KiB");
        await tab.SaveAsync("tiered-partitions");
        await tab.GoToAsync("cluster/tiering");
        await Expect(tab.Rows("orders").Locator("td").Nth(2)).ToHaveTextAsync("512 KiB");
        await Expect(tab.Figure("Trash")).ToHaveTextAsync("24 hours");

        await kafka.Admin.DeleteTopicsAsync(["orders"]);
        await Expect(tab.Rows("Purge")).ToContainTextAsync("512 KiB");
        await tab.SaveAsync("tiering-trash");
        await tab.SubmitAsync("Purge", ("orders", "orders"));
        await Expect(tab.Main).ToContainTextAsync("The trash is empty");
    }
}
