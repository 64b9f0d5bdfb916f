using System.Text;
using Deque.AxeCore.Playwright;
using FlyMQ.TestKit.Clients;
using Microsoft.Playwright;
using static FlyMQ.TestKit.Clients.RegistryClient;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The console's changes of the schema registry, checked at the registry's own port.</summary>
[Trait("long", "console")]
public sealed class ConsoleSchemas
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task A_schema_is_registered_from_a_file_changed_after_a_check_compared_and_deleted()
    {
        const string subject = $"shop/{Markup}";
        var versions = $"/subjects/{Uri.EscapeDataString(subject)}/versions";
        static string Order(string more) =>
            $"{{'type':'record','name':'Order','doc':'Größe {Markup}','fields':[{{'name':'to','type':'Address'}}{more}]}}";
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        await using var tab = await ConsoleTab.OpenAsync(broker);
        Task PressAsync(string name) =>
            tab.Dialog.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).ClickAsync();
        var text = tab.Dialog.Locator("textarea").First;

        await tab.FollowAsync("Schemas");
        await Expect(tab.Main).ToContainTextAsync("No schemas yet");
        await registry.RegisterAsync("addresses", RecordOf("Address"));
        await tab.Button("Register schema").ClickAsync();
        await tab.Dialog.GetByLabel("Subject").First.FillAsync(subject);
        await tab.Dialog.GetByLabel("References").FillAsync("Address=addresses");
        var chooser = await tab.Page.RunAndWaitForFileChooserAsync(() => PressAsync("Open file"));
        await chooser.SetFilesAsync(
            new FilePayload
            {
                Name = "order.avsc",
                MimeType = "text/plain",
                Buffer = Encoding.Unicode.GetBytes($"\uFEFF{Quoted(Order(""))}\r\n"),
            }
        );
        await Expect(tab.Dialog.GetByLabel("Format")).ToHaveValueAsync("AVRO");
        await tab.SubmitDialogAsync();
        await Expect(tab.Main.Locator("pre")).ToContainTextAsync($"Größe {Markup}");
        Assert.Equal(Order(""), await registry.AskAsync($"GET {versions}/1/schema"));

        await tab.Button("New version").ClickAsync();
        await text.FillAsync(Quoted(Order(",{'name':'note','type':'string'}")));
        await PressAsync("Check");
        await Expect(tab.Dialog.GetByRole(AriaRole.Alert))
            .ToContainTextAsync("READER_FIELD_MISSING_DEFAULT_VALUE at /note");
        await tab.SaveAsync("schemas-check");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(violation => violation.Help));
        await text.FillAsync(Quoted(Order(",{'name':'note','type':'string','default':''}")));
        await Expect(tab.Dialog.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
        await tab.SubmitDialogAsync();
        Assert.Equal("[1,2]", await registry.AskAsync($"GET {versions}"));

        await tab.Button("Delete version 2").WaitForAsync();
        await tab.SaveAsync("schemas-version");
        await tab.Main.GetByLabel("Compare with").SelectOptionAsync("1");
        await Expect(tab.Main.Locator("ins, del"))
            .ToHaveTextAsync([Quoted("+ {'name': 'note', 'type': 'string', 'default': ''}")]);

        await tab.Button("Settings").ClickAsync();
        await tab.Dialog.GetByLabel("Compatibility").SelectOptionAsync("FULL");
        await tab.SaveAsync("schemas-settings");
        await tab.SubmitDialogAsync();
        await Expect(tab.Main.Locator(".page-head")).ToContainTextAsync("FULL");
        Assert.Equal(
            "{'compatibilityLevel':'FULL'}",
            await registry.AskAsync($"GET /config/{Uri.EscapeDataString(subject)}")
        );

        await tab.SubmitAsync("Delete version 2");
        await tab.Button("Delete version 1").WaitForAsync();
        Assert.Equal("[1]", await registry.AskAsync($"GET {versions}"));
        await tab.SubmitAsync("Delete");
        await tab.Main.GetByLabel("Show deleted subjects").CheckAsync();
        await tab.FollowAsync(subject);
        await tab.SubmitAsync("Delete permanently", ("to confirm", subject));
        Assert.Equal("['addresses']", await registry.AskAsync("GET /subjects?deleted=true"));

        await tab.Button("Global settings").ClickAsync();
        await tab.Dialog.GetByLabel("Mode").SelectOptionAsync("READONLY");
        await tab.SubmitDialogAsync();
        await Expect(tab.Rows("addresses")).ToContainTextAsync("READONLY");
        Assert.Equal("{'mode':'READONLY'}", await registry.AskAsync("GET /mode"));
    }
}
