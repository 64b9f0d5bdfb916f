using System.Text;
using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using Microsoft.Playwright;
using static FlyMQ.TestKit.Clients.RecordsClient;
using static Microsoft.Playwright.Assertions;
using Stored = Confluent.Kafka.Message<byte[], byte[]>;

namespace FlyMQ.Compatibility.Browser;

/// <summary>Produce and Send again write what the user has edited, and change nothing else.</summary>
[Trait("long", "console")]
public sealed class ConsoleCopies
{
    [Fact]
    public async Task Only_what_is_edited_changes()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        var id = (await registry.RegisterAsync("counts-value", SchemaOf("int"))).Id;
        var other = (await registry.RegisterAsync("notes-value", SchemaOf("string"))).Id;
        await Task.WhenAll(kafka.CreateAsync("counts"), kafka.CreateAsync("notes", 2), kafka.CreateAsync("plain"));
        await using var tab = await ConsoleTab.OpenAsync(broker);
        var (key, value) = (tab.Dialog.GetByLabel("Key", new() { Exact = true }), tab.Dialog.Locator("textarea").First);
        var topic = tab.Dialog.GetByLabel("Topic", new() { Exact = true });

        await ConsoleCases.RunAsync(
            LineEndsAsync,
            MixedLineEndsAsync,
            HeadersAsync,
            IntegerKeyAsync,
            SchemaHeaderAsync,
            OtherTopicAsync,
            PartitionOfOtherTopicAsync,
            IgnoredRulesAsync,
            LostAnswerAsync
        );

        async Task LineEndsAsync()
        {
            await OpenCopyAsync("crlf", new() { Value = "one\r\ntwo\r\n"u8.ToArray() });
            await ReplaceAsync(value, "two", "2");
            Assert.Equal("one\r\n2\r\n"u8.ToArray(), (await SendAsync("crlf")).Value);
        }

        async Task MixedLineEndsAsync()
        {
            await OpenCopyAsync("mixed", new() { Key = "a\nb"u8.ToArray(), Value = "\ufeffone\r\\ä\ntwo"u8.ToArray() });
            await ReplaceAsync(key, "b", "c");
            await ReplaceAsync(value, "two", "2");
            var copy = await SendAsync("mixed");
            Assert.Equal(["a\nc", "\ufeffone\r\\ä\n2"], new[] { copy.Key, copy.Value }.Select(Encoding.UTF8.GetString));
        }

        async Task HeadersAsync()
        {
            Headers headers = new()
            {
                { "trace", "at A\r\nat B\n"u8.ToArray() },
                { "id", [0xfe, 0] },
                { "flag", [] },
                { "flag", null },
                { "a=b", "c"u8.ToArray() },
                { "tries", "one"u8.ToArray() },
            };
            await OpenCopyAsync("headers", new() { Value = "v"u8.ToArray(), Headers = headers });
            var values = tab.Dialog.GetByLabel("Header value", new() { Exact = true });
            await ReplaceAsync(values.First, "B", "C");
            await values.Last.FillAsync("two");
            await tab.SaveAsync("produce-headers");
            Assert.Equal(
                ["trace 617420410D0A617420430A", "id FE00", "flag ", "flag null", "a=b 63", "tries 74776F"],
                TextsOf((await SendAsync("headers")).Headers)
            );
        }

        async Task IntegerKeyAsync()
        {
            await OpenCopyAsync("numbers", new() { Key = [0, 0, 0, 42], Value = [1] }, "key_as=int");
            await Expect(key).ToHaveValueAsync("42");
            await key.FillAsync("3000000000");
            await tab.Dialog.Locator("[type=submit]").ClickAsync();
            await Expect(tab.Dialog.Locator(".notice")).ToContainTextAsync("a whole number that fits 32 bits");
            await tab.SaveAsync("produce-integer");
            await key.FillAsync("-2");
            await tab.Dialog.Locator("[type=submit]").ClickAsync();
            await Expect(tab.Dialog).ToHaveCountAsync(0);
            Assert.Equal([255, 255, 255, 254], kafka.Read("numbers")[1].Key);
        }

        async Task SchemaHeaderAsync()
        {
            Headers headers = new() { { "__value_schema_id", Framed(id) }, { "last", [1] } };
            await OpenCopyAsync("in-header", new() { Value = [2], Headers = headers });
            await ReplaceAsync(value, "1", "3");
            var copy = await SendAsync("in-header");
            Assert.Equal([6], copy.Value);
            Assert.Equal(TextsOf(headers), TextsOf(copy.Headers));
        }

        async Task OtherTopicAsync()
        {
            await OpenProduceAsync("counts", """{"n": "x"}""");
            await topic.FillAsync("notes");
            await topic.BlurAsync();
            await Expect(tab.Dialog.Locator("[name=value_subject]")).ToHaveValueAsync("notes-value");
            await tab.Dialog.Locator("[name=partition]").SelectOptionAsync("1");
            await tab.SubmitDialogAsync();
            Assert.Equal(Framed(other, 2, (byte)'x'), Assert.Single(kafka.Read("notes", 1)).Value);

            await OpenProduceAsync("counts", """{"n": 1}""");
            await topic.FillAsync("plain");
            await tab.SubmitDialogAsync();
            Assert.Equal("""{"n": 1}"""u8.ToArray(), Assert.Single(kafka.Read("plain")).Value);
        }

        async Task PartitionOfOtherTopicAsync()
        {
            await kafka.CreateAsync("wide", 4);
            var partition = tab.Dialog.Locator("[name=partition]");
            List<string> kept = [];
            foreach (var (chosen, next) in new[] { ("", "wide"), ("crc32", "wide"), ("1", "wide"), ("1", "plain") })
            {
                await OpenProduceAsync("notes", "");
                await partition.SelectOptionAsync(chosen);
                await topic.FillAsync(next);
                await topic.BlurAsync();
                await Expect(tab.Dialog.Locator("[name=value_subject]")).ToHaveValueAsync($"{next}-value");
                kept.Add(await partition.InputValueAsync());
            }

            Assert.Equal(["", "crc32", "1", ""], kept);
        }

        async Task IgnoredRulesAsync()
        {
            const string Masking = "'ruleSet':{'domainRules':[{'name':'mask','mode':'WRITE'}]}";
            var masked = (await registry.RegisterAsync("cards-value", SchemaOf("string"), Masking)).Id;
            await kafka.CreateAsync("cards");
            var ignoring = tab.Dialog.GetByLabel("nothing in the value is masked or encrypted");

            // The choice is about one topic's schema.
            await OpenProduceAsync("notes", """{"n": "x"}""");
            await ignoring.CheckAsync();
            await topic.FillAsync("cards");
            await topic.BlurAsync();
            await Expect(tab.Dialog.Locator("[name=value_subject]")).ToHaveValueAsync("cards-value");
            await Expect(ignoring).Not.ToBeCheckedAsync();

            await tab.Dialog.Locator("[type=submit]").ClickAsync();
            await Expect(tab.Dialog.Locator(".notice")).ToContainTextAsync("the rule 'mask' of version 1");
            await tab.SaveAsync("produce-rules");
            Assert.Empty(kafka.Read("cards"));

            await ignoring.CheckAsync();
            await tab.Dialog.Locator("[type=submit]").ClickAsync();
            await Expect(tab.Dialog).ToHaveCountAsync(0);
            Assert.Equal(Framed(masked, 2, (byte)'x'), Assert.Single(kafka.Read("cards")).Value);
        }

        async Task LostAnswerAsync()
        {
            foreach (var status in new[] { 0, 504 })
            {
                await kafka.CreateAsync($"lost-{status}");
                await OpenProduceAsync($"lost-{status}", "once");
                await tab.Page.RouteAsync($"**/lost-{status}/records", async route =>
                {
                    await route.FetchAsync();
                    await (status == 0 ? route.AbortAsync() : route.FulfillAsync(new() { Status = status }));
                });
                await tab.Dialog.Locator("[type=submit]").ClickAsync();
                await Expect(tab.Dialog.Locator(".notice")).ToContainTextAsync("The record may have been written.");
                await Expect(tab.Rows("once")).ToHaveCountAsync(1);
            }

            await tab.SaveAsync("produce-lost-answer");
        }

        async Task OpenCopyAsync(string name, Stored record, string query = "")
        {
            await kafka.CreateAsync(name);
            await kafka.ProduceAsync(name, [record]);
            await tab.GoToAsync($"topics/{name}/records?{query}");
            await tab.Rows().First.ClickAsync();
            await tab.Dialog.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
        }

        async Task OpenProduceAsync(string name, string text)
        {
            await tab.GoToAsync($"topics/{name}/records");
            await tab.Button("Produce").First.ClickAsync();
            await value.FillAsync(text);
        }

        async Task<Stored> SendAsync(string name)
        {
            await tab.SubmitDialogAsync();
            return kafka.Read(name)[1];
        }
    }

    private static string SchemaOf(string type) =>
        $"{{'type':'record','name':'R','fields':[{{'name':'n','type':'{type}'}}]}}";

    private static async Task ReplaceAsync(ILocator field, string old, string text) =>
        await field.FillAsync((await field.InputValueAsync()).Replace(old, text, StringComparison.Ordinal));

    private static string[] TextsOf(Headers headers) =>
        [.. headers.Select(h => $"{h.Key} {(h.GetValueBytes() is { } bytes ? Convert.ToHexString(bytes) : "null")}")];
}
