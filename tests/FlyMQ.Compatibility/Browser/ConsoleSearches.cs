using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;
using static FlyMQ.TestKit.Clients.RecordsClient;
using static Microsoft.Playwright.Assertions;
using Stored = Confluent.Kafka.Message<byte[], byte[]>;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The record browser lists and exports what its form says.</summary>
[Trait("long", "console")]
public sealed class ConsoleSearches
{
    private static readonly DateTime Noon = DateTime.UtcNow.Date.AddHours(-12);

    [Fact]
    public async Task The_list_and_the_export_have_what_the_form_says()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await Task.WhenAll(kafka.CreateAsync("orders"), kafka.CreateAsync("many"));
        int[] minutes = [1, 9, 2, 5, 0, 7, 4];
        await kafka.ProduceAsync("orders", minutes.Select(Order));
        await kafka.ProduceAsync("many", Enumerable.Range(0, 250).Select(Order));
        await using var tab = await ConsoleTab.OpenAsync(broker);
        var (values, box) = (tab.Rows().Locator("td.grow"), tab.Main.GetByLabel("Value", new() { Exact = true }));

        await ConsoleCases.RunAsync(
            FromAsync,
            UntilAsync,
            CombinedAsync,
            TypedAsync,
            AsShownAsync,
            CountedAsync,
            ProtobufAsync
        );

        async Task FromAsync()
        {
            await tab.GoToAsync($"topics/orders?from={Noon.AddMinutes(5):s}Z");
            await Expect(values).ToHaveTextAsync(Orders(9, 5, 7));
        }

        async Task UntilAsync()
        {
            await tab.GoToAsync($"topics/orders?until={Noon.AddMinutes(5):s}Z");
            await Expect(values).ToHaveTextAsync(Orders(4, 0, 2, 1));
            Assert.Equal(Orders(1, 2, 0, 4), ValuesIn(await ExportAsync(tab)));
            await tab.Main.GetByLabel("Until").SelectOptionAsync("offset");
            await tab.Main.GetByLabel("End offset").FillAsync("2");
            await tab.Page.Keyboard.PressAsync("Enter");
            await Expect(values).ToHaveTextAsync(Orders(9, 1));
        }

        async Task CombinedAsync()
        {
            await tab.GoToAsync($"topics/orders?field=n>1&pattern=odd&from={Noon:s}Z&until={Noon.AddHours(1):s}Z");
            await Expect(values).ToHaveTextAsync(Orders(9, 5, 7));
            await tab.Button("Add a condition").ClickAsync();
            await tab.Main.GetByLabel("And search").Last.SelectOptionAsync("field");
            await tab.Main.GetByLabel("And", new() { Exact = true }).Last.FillAsync("n<9");
            await tab.Page.Keyboard.PressAsync("Enter");
            await Expect(values).ToHaveTextAsync(Orders(5, 7));
            await tab.Page.ReloadAsync();
            await Expect(values).ToHaveTextAsync(Orders(5, 7));
            await tab.SaveAsync("conditions");
        }

        async Task TypedAsync()
        {
            await tab.GoToAsync("topics/orders");
            await tab.Rows().First.WaitForAsync();
            await tab.SaveAsync("list");
            await box.FillAsync("odd");
            Assert.Equal(Orders(1, 9, 5, 7), ValuesIn(await ExportAsync(tab)));
            await Expect(values).ToHaveTextAsync(Orders(7, 5, 9, 1));
        }

        async Task AsShownAsync()
        {
            await tab.GoToAsync("topics/orders");
            var shownKey = await tab.Rows(Orders(5)[0]).Locator("td.key code").InnerTextAsync();
            await tab.Rows(Orders(5)[0]).ClickAsync();
            var shownLine = (await tab.Dialog.Locator("pre.json").InnerTextAsync()).Split('\n')[1];
            await tab.Page.Keyboard.PressAsync("Escape");
            await tab.Main.GetByLabel("Key", new() { Exact = true }).FillAsync(shownKey);
            await box.FillAsync(shownLine);
            await tab.Page.Keyboard.PressAsync("Enter");
            await Expect(values).ToHaveTextAsync(Orders(5));
        }

        async Task CountedAsync()
        {
            await tab.GoToAsync("topics/many?value=odd");
            await tab.Button("Search on").ClickAsync();
            await Expect(tab.Main).ToContainTextAsync("125 found in 250 records");
        }

        async Task ProtobufAsync()
        {
            using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
            const string Schema = "syntax = 'proto3'; message Paid { int32 n = 1; }";
            var paid = Framed((await registry.RegisterAsync("money", Schema, "'schemaType':'PROTOBUF'")).Id, 0, 8, 1);
            await kafka.CreateAsync("events");
            await kafka.ProduceAsync("events", [new Stored { Value = paid }]);
            await tab.GoToAsync("topics/events?field=n=1");
            var file = await ExportAsync(tab);

            (await CliAsync(broker, "produce", "events", file, "--input", "json")).Succeeded();

            Assert.Equal([paid, paid], kafka.Read("events").Select(record => record.Value));
            // The admin API takes no field that it would not write.
            Assert.DoesNotContain("value_message", await File.ReadAllTextAsync(file), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_offline_partition_is_named_and_the_others_are_read()
    {
        Programs.Require("chromium");
        await using var cluster = await ClusterProcesses.StartAsync(ConsoleTab.Flags);
        await cluster.Admin.CreateTopicsAsync([
            new()
            {
                Name = "orders",
                NumPartitions = 2,
                ReplicasAssignments = new() { [0] = [1], [1] = [3] },
            },
        ]);
        await cluster.UntilInSyncAsync("orders");
        await ProduceAsync(0, "near");
        await ProduceAsync(1, "away");
        await using var tab = await ConsoleTab.OpenAsync(cluster[1]);
        var values = tab.Rows().Locator("td.grow");
        await cluster[3].KillAsync();
        await cluster.UntilAsync("one is offline", "orders", p => p.PartitionId == 0 || p.Leader < 0);

        await ConsoleCases.RunAsync(ConsumeAsync, BrowseAsync);

        async Task ConsumeAsync()
        {
            // A controller that has just taken over may let the dead node lead for another moment.
            ProgramRun run = null!;
            await Until.TrueAsync("consume does not fail", async () =>
                (run = await CliAsync(cluster[1], "consume", "orders")).ExitCode != 2
            );
            Assert.Equal((1, "near\n"), (run.ExitCode, run.Output));
            Assert.Contains("1 offline partition are missing: 1.", run.Error, StringComparison.Ordinal);
        }

        async Task BrowseAsync()
        {
            await tab.GoToAsync("topics/orders?follow=true");
            await Expect(values).ToHaveTextAsync(["near"]);
            await Expect(tab.Main).ToContainTextAsync("Partition 1 is offline. The list lacks its records.");
            Assert.Equal(["near"], ValuesIn(await ExportAsync(tab)));
            await Expect(tab.Page.Locator(".toasts .warn")).ToContainTextAsync("The file lacks its records.");
            await tab.SaveAsync("offline");
            await ProduceAsync(0, "meanwhile");
            await Expect(values).ToHaveTextAsync(["meanwhile", "near"]);

            await cluster[3].StartAgainAsync();
            await Expect(values).ToHaveTextAsync(["meanwhile", "away", "near"]);
            await Expect(tab.Main.Locator(".held .notice")).ToHaveCountAsync(0);
        }

        async Task ProduceAsync(int partition, string value)
        {
            using var producer = new ProducerBuilder<Null, string>(
                new ProducerConfig { BootstrapServers = cluster[1].Address }
            )
                .SetLogHandler((_, _) => { })
                .Build();
            await producer.ProduceAsync(new TopicPartition("orders", partition), new() { Value = value });
        }
    }

    private static Task<ProgramRun> CliAsync(BrokerProcess node, params string[] words) =>
        ProgramRun.OfAsync(
            Path.Combine(FlyMQCli.Folder, "flymq-cli"),
            ["--url", $"http://127.0.0.1:{node.AdminPort}", "--password", Secrets.Right, .. words],
            limit: TimeSpan.FromMinutes(2)
        );

    private static async Task<string> ExportAsync(ConsoleTab tab) =>
        await (await tab.Page.RunAndWaitForDownloadAsync(() => tab.Button("Export").ClickAsync())).PathAsync();

    private static IEnumerable<string> ValuesIn(string file) =>
        File.ReadAllLines(file).Select(line => JsonElement.Parse(line).GetProperty("value").GetString()!);

    private static string[] Orders(params int[] numbers) =>
        [.. numbers.Select(n => $$"""{"n":{{n}},"kind":"{{(n % 2 == 0 ? "even" : "odd")}}"}""")];

    private static Stored Order(int n) =>
        new()
        {
            Key = [0, 0, 0, (byte)n],
            Value = Encoding.UTF8.GetBytes(Orders(n)[0]),
            Timestamp = new Timestamp(Noon.AddMinutes(n)),
        };
}
