using System.Text.RegularExpressions;
using Confluent.Kafka;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleLateGroup
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task An_operator_finds_the_record_that_holds_a_group_and_skips_it()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders", partitions: 2);
        await kafka.ProduceAsync("orders", Enumerable.Range(0, 40).Select(i => i == 12 ? "poison" : $"order {i}"));
        using var stopping = new CancellationTokenSource();
        var retrying = Task.Run(() => RetryAsync(broker.Address, stopping.Token), CancellationToken.None);
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.FollowAsync("Groups");
        await tab.FollowAsync("billing");

        await Expect(tab.Main.Locator(".finding h2").First)
            .ToHaveTextAsync("The group does not get past the record at offset 12 in partition 0 of orders.");
        await Expect(tab.Figure("Cleared in")).ToHaveTextAsync("–");
        await tab.SaveAsync("group-stuck");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));
        foreach (
            var link in new[]
            {
                tab.Main.GetByText("Show offset 12").First,
                tab.Rows("orders").GetByTitle("first unread"),
            }
        )
        {
            await link.ClickAsync();
            await Expect(tab.Rows().First).ToContainTextAsync("poison");
            await tab.Page.GoBackAsync();
        }

        await tab.Button("Skip the record").ClickAsync();
        await tab.Dialog.Locator("tr", new() { HasText = "order 14" }).ClickAsync();
        await tab.SaveAsync("skip-choice");
        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("Stop its consumers first.");
        await Expect(tab.Dialog.Locator("[name=offset]")).ToHaveValueAsync("15");
        await tab.Page.Keyboard.PressAsync("Escape");
        await stopping.CancelAsync();
        await retrying;

        // The button stays for longer than the consumer's last attempt counts as recent.
        await Expect(tab.Main).ToContainTextAsync(new Regex(@"left ([2-5]\d s|\d+ min)"));
        await tab.SaveAsync("skip-stopped");
        await tab.Button("Skip the record").ClickAsync();
        await tab.Dialog.GetByLabel("Offset of the bad record").FillAsync("12");
        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("The group will skip 1 record.");
        await tab.SaveAsync("group-skip");
        await tab.SubmitDialogAsync();
        Assert.Equal(13, await kafka.CommittedAsync("billing", "orders"));

        await Expect(tab.Main.Locator(".finding").First)
            .ToContainTextAsync($"The last member, {Markup} on 127.0.0.1, left");
        await tab.Button("Reset partition 0 of orders").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("The group will skip 1 record.");
        await tab.SubmitDialogAsync();
        Assert.Equal(14, await kafka.CommittedAsync("billing", "orders"));
    }

    private static async Task RetryAsync(string bootstrap, CancellationToken stopping)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "billing",
            ClientId = Markup,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).Build();
        consumer.Subscribe("orders");
        while (!stopping.IsCancellationRequested)
        {
            var record = consumer.Consume(TimeSpan.FromMilliseconds(100));
            if (record?.Message.Value == "poison")
            {
                consumer.Seek(record.TopicPartitionOffset);
                await Task.Delay(500, CancellationToken.None);
            }
            else if (record is not null)
            {
                consumer.Commit(record);
            }
        }

        consumer.Close();
    }
}
