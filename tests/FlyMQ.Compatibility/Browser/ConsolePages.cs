using Deque.AxeCore.Playwright;
using FlyMQ.TestKit.Clients;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>Every page in both themes, and on a phone. <c>CONSOLE_SCREENSHOTS</c> names a folder for pictures of them.</summary>
public sealed class ConsolePages
{
    /// <summary>Each page, and a text that it has only if it shows the broker's data.</summary>
    private static readonly (string Place, string Text)[] Pages =
    [
        ("overview", "billing"),
        ("topics", "orders"),
        ("topics/orders/records", "second order"),
        ("topics/orders/partitions", "Node "),
        ("topics/orders/traffic", "Bytes per second"),
        ("topics/orders/groups", "billing"),
        ("topics/orders/configuration", "retention.ms"),
        ("topics/nothing", "Not found"),
        ("groups", "billing"),
        ("groups/billing", "orders"),
        ("schemas", "orders-value"),
        ("schemas/orders-value", "\"total\""),
        ("schemas/orders-value?from=1", "Version 2 can read"),
        ("mirrors", "No mirrors"),
        ("cluster/nodes", "free of"),
        ("cluster/clients", "rdkafka"),
        ("cluster/transactions", "No transactions"),
        ("cluster/tiering", "No bucket"),
        ("cluster/configuration", "Default"),
        ("slow-requests", "Produce"),
        ("audit", "Topic:orders"),
        ("access/users", "SCRAM-SHA-512"),
        ("access/rules", "Access rules are off"),
        ("access/quotas", "No quotas"),
    ];

    [Theory]
    [Trait("long", "console")]
    [InlineData(ColorScheme.Light, 1360)]
    [InlineData(ColorScheme.Dark, 1360)]
    [InlineData(ColorScheme.Light, 390)]
    public async Task Every_page_shows_its_data_fits_the_screen_and_is_accessible(ColorScheme theme, int width)
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders", partitions: 3);
        await kafka.ProduceAsync("orders", "first order", "second order");
        await kafka.CommitAsync("billing", "orders", 1);
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        await registry.RegisterAsync("orders-value", RegistryClient.RecordOf("Order", "id", "price"));
        await registry.RegisterAsync("orders-value", RegistryClient.RecordOf("Order", "id", "total"));
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.Page.EmulateMediaAsync(new() { ColorScheme = theme });
        await tab.Page.SetViewportSizeAsync(width, 860);

        List<string> faults = [];
        foreach (var (place, text) in Pages)
        {
            await tab.GoToAsync(place);
            await Expect(tab.Main).ToContainTextAsync(text);
            await Expect(tab.Main.Locator(".slot:empty, .canvas:not(:has(canvas))")).ToHaveCountAsync(0);
            if (Environment.GetEnvironmentVariable("CONSOLE_SCREENSHOTS") is { Length: > 0 } folder)
            {
                await tab.Page.ScreenshotAsync(
                    new() { Path = Path.Combine(folder, $"{theme}-{width}-{place.Replace('/', '-')}.png") }
                );
            }

            if (await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth") > width)
            {
                faults.Add($"{place} is wider than the screen");
            }

            var violations = (await tab.Page.RunAxe()).Violations;
            faults.AddRange(violations.Select(v => $"{place}: {v.Help}: {v.Nodes[0].Html}"));
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }
}
