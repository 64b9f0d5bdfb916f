using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using Microsoft.Playwright;
using static FlyMQ.TestKit.Clients.RecordsClient;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleDecoding
{
    [Fact]
    public async Task Records_of_a_schema_are_shown_searched_and_written_as_JSON()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        const string schema =
            "{'type':'record','name':'Order','fields':[{'name':'id','type':'long'},{'name':'note','type':'string'}]}";
        var id = (await registry.RegisterAsync("orders-value", schema)).Id;
        byte[] first = Framed(id, [2, 6, .. "<b>"u8]),
            damaged = Framed(id, 4, 100);
        await kafka.CreateAsync("orders");
        await kafka.ProduceAsync("orders", [new Message<byte[], byte[]> { Value = first }, new() { Value = damaged }]);
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.GoToAsync("topics/orders/records");
        var value = tab.Dialog.Locator("textarea").First;

        await tab.Rows("not decoded").ClickAsync();
        await Expect(tab.Dialog.Locator(".notice")).ToContainTextAsync("at /note: the bytes end too early");
        await Expect(tab.Dialog.Locator("pre")).ToContainTextAsync("00 00 00 00 01 04 64");
        await tab.Page.Keyboard.PressAsync("Escape");

        await tab.Rows("""{"id":1,"note":"<b>"}""").ClickAsync();
        await Expect(tab.Dialog.Locator("pre")).ToHaveTextAsync("""{ "id": 1, "note": "<b>" }""");
        await tab.SaveAsync("record-decoded");
        await tab.Dialog.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
        await Expect(value).ToHaveValueAsync("""{"id":1,"note":"<b>"}""");
        await tab.SaveAsync("produce-encoded");
        await tab.SubmitDialogAsync();

        await tab.Button("Produce").First.ClickAsync();
        await Expect(tab.Dialog.GetByLabel("Encode the value with a schema")).ToBeCheckedAsync();
        await Expect(tab.Dialog.GetByLabel("Encode the key with a schema")).Not.ToBeCheckedAsync();
        await value.FillAsync("""{"id": "x", "note": ""}""");
        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Dialog.Locator(".notice.bad")).ToContainTextAsync("at /id: \"x\" is no long");
        await value.FillAsync("""{"id": 9007199254740993, "note": "big"}""");
        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Rows("9007199254740993")).ToHaveCountAsync(1);

        await tab.GoToAsync("topics/orders/records?field=id>1");
        await Expect(tab.Main).ToContainTextAsync("1 found in 4 records");
        byte[] big = Framed(id, [0x82, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20, 6, .. "big"u8]);
        Assert.Equal([first, damaged, first, big], kafka.Read("orders").Select(record => record.Value));
    }

    [Fact]
    public async Task An_edited_copy_keeps_the_subject_the_version_and_the_message_of_its_record()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        const string schema = "syntax = 'proto3'; message Payment { int32 n = 1; } message Refund { int32 n = 2; }";
        var id = (await registry.RegisterAsync("money", schema, "'schemaType':'PROTOBUF'")).Id;
        await registry.RegisterAsync("money", $"{schema} message Gift {{}}", "'schemaType':'PROTOBUF'");
        await kafka.CreateAsync("events");
        await kafka.ProduceAsync("events", [new Message<byte[], byte[]> { Value = Framed(id, 2, 2, 0x10, 1) }]);
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.GoToAsync("topics/events/records");

        await tab.Rows("""{"n":1}""").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("Refund");
        await tab.Dialog.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
        await tab.Dialog.Locator("textarea").First.FillAsync("""{"n": 7}""");
        await tab.SubmitDialogAsync();

        Assert.Equal(Framed(id, 2, 2, 0x10, 7), kafka.Read("events")[^1].Value);
        await tab.Rows("""{"n":7}""").ClickAsync();
        await tab.SaveAsync("record-of-protobuf");
        await tab.Dialog.GetByRole(AriaRole.Button, new() { Name = $"Schema {id}" }).ClickAsync();
        await tab.Button("Delete version 1").WaitForAsync();
    }
}
