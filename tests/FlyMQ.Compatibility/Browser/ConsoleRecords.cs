using System.Text.Json;
using Confluent.Kafka;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The record browser.</summary>
[Trait("long", "console")]
public sealed class ConsoleRecords
{
    private static readonly DateTime Noon = DateTime.UtcNow.Date.AddHours(-12);

    [Fact]
    public async Task Records_are_paged_searched_followed_and_exported()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders");
        await kafka.ProduceAsync("orders", Enumerable.Range(0, 150).Select(Order));
        await using var tab = await ConsoleTab.OpenAsync(broker);
        var values = tab.Rows().Locator("td.grow");

        await tab.GoToAsync("topics/orders");
        await Expect(values).ToHaveTextAsync(Orders(Enumerable.Range(50, 100).Reverse()));
        await tab.Button("Load more").ClickAsync();
        await Expect(values).ToHaveTextAsync(Orders(Enumerable.Range(0, 150).Reverse()));

        await tab.GoToAsync($"topics/orders?from={Noon.AddMinutes(147):s}Z");
        await Expect(values).ToHaveTextAsync(Orders([147, 148, 149]));

        await tab.GoToAsync("topics/orders");
        await tab.Main.GetByLabel("Key").FillAsync("customer-7");
        await tab.Main.GetByLabel("Header").FillAsync("third=0");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(values).ToHaveTextAsync(Orders([147, 117, 87, 57, 27]));
        await tab.Page.ReloadAsync();
        await tab.Button("Follow").ClickAsync();
        await Expect(values).ToHaveCountAsync(5);
        await kafka.ProduceAsync("orders", Enumerable.Range(150, 30).Select(Order));
        await Expect(values).ToHaveTextAsync(Orders([177, 147, 117, 87, 57, 27]));

        var download = await tab.Page.RunAndWaitForDownloadAsync(() => tab.Button("Export").ClickAsync());
        var lines = await File.ReadAllLinesAsync(await download.PathAsync());
        Assert.Equal(
            Orders([27, 57, 87, 117, 147, 177]),
            lines.Select(line => JsonElement.Parse(line).GetProperty("value").GetString()!)
        );
    }

    [Fact]
    public async Task A_record_is_shown_as_it_was_written_and_is_sent_again_byte_for_byte()
    {
        Message<byte[], byte[]>[] records =
        [
            new()
            {
                Key = [0xff, 0],
                Value = [.. Enumerable.Range(0, 5000).Select(i => (byte)i)],
                Headers = new() { { "id", [0xfe] }, { "none", null } },
            },
            new()
            {
                Key = [],
                Value = "{\"id\":12345678901234567890,\r\n\"tags\":[]}"u8.ToArray(),
                Headers = [],
            },
            new()
            {
                Key = "\u001b[31mgone\n"u8.ToArray(),
                Value = null!,
                Headers = [],
            },
        ];
        (string View, string Text)[] shown =
        [
            ("pre.hex >> nth=1", "01380  80 81 82"),
            ("pre.json", "\"id\": 12345678901234567890,"),
            ("pre.text", "␛[31mgone"),
        ];
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders");
        await kafka.ProduceAsync("orders", records);
        await using var tab = await ConsoleTab.OpenAsync(broker);

        for (var i = 0; i < records.Length; i++)
        {
            await tab.GoToAsync($"topics/orders?partition=0&from={i}");
            await tab.Rows().First.ClickAsync();
            await Expect(tab.Dialog.Locator(shown[i].View)).ToContainTextAsync(shown[i].Text);
            await tab.Dialog.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
            await tab.SubmitDialogAsync();
        }

        Assert.Equal(records.Concat(records).Select(TextOf), kafka.Read("orders").Select(TextOf));

        static string TextOf(Message<byte[], byte[]> record) =>
            JsonSerializer.Serialize(
                new
                {
                    record.Key,
                    record.Value,
                    Headers = record.Headers.Select(h => new { h.Key, Value = h.GetValueBytes() }),
                }
            );
    }

    private static string[] Orders(IEnumerable<int> numbers) => [.. numbers.Select(i => $"order {i}")];

    private static Message<byte[], byte[]> Order(int i) =>
        new()
        {
            Key = System.Text.Encoding.UTF8.GetBytes($"customer-{i % 10}"),
            Value = System.Text.Encoding.UTF8.GetBytes($"order {i}"),
            Headers = new() { { "third", [(byte)('0' + (i % 3))] } },
            Timestamp = new Timestamp(Noon.AddMinutes(i)),
        };
}
