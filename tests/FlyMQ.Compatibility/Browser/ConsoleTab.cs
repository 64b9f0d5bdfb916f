using System.Collections.Concurrent;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;
using Microsoft.Playwright;

namespace FlyMQ.Compatibility.Browser;

/// <summary>
/// A broker's console in Debian's Chromium. The test fails at its end if a script has thrown, broken the content
/// security policy, opened a dialog, or asked another address than the broker's.
/// </summary>
internal sealed class ConsoleTab : IAsyncDisposable
{
    private const int PatienceMs = 90_000;

    private readonly IPlaywright _playwright;
    private readonly IBrowser _browser;
    private readonly string _origin;
    private readonly ConcurrentQueue<string> _faults = new();

    private ConsoleTab(IPlaywright playwright, IBrowser browser, IPage page, string origin)
    {
        (_playwright, _browser, Page, _origin) = (playwright, browser, page, origin);
        page.SetDefaultTimeout(PatienceMs);
        Assertions.SetDefaultExpectTimeout(PatienceMs);
        page.PageError += (_, error) => _faults.Enqueue(error);
        page.Dialog += (_, dialog) => _faults.Enqueue($"a script has opened a dialog: {dialog.Message}");
        page.Console += (_, message) =>
        {
            // Chromium also logs each refused request, and tests cause some.
            if (
                message.Type == "error"
                && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal)
            )
            {
                _faults.Enqueue(message.Text);
            }
        };
        page.Request += (_, request) =>
        {
            if (
                !request.Url.Replace("blob:", "", StringComparison.Ordinal).StartsWith(origin, StringComparison.Ordinal)
            )
            {
                _faults.Enqueue($"the page has asked {request.Url}");
            }
        };
    }

    /// <summary>The flags that give <c>admin</c> the password that <see cref="OpenAsync"/> uses.</summary>
    public static IReadOnlyDictionary<string, string> Flags { get; } =
        new Dictionary<string, string> { ["security.admin_password"] = Secrets.Right };

    public IPage Page { get; }

    public ILocator Main => Page.GetByRole(AriaRole.Main);

    public ILocator Dialog => Page.Locator("dialog[open]");

    /// <summary>Starts a broker for a console. The test is skipped without Chromium.</summary>
    public static Task<BrokerProcess> StartBrokerAsync(params (string Key, string Value)[] flags)
    {
        SuiteEnvironment.OnlyFlyMQ();
        Programs.Require("chromium");
        var all = Flags.Concat(flags.Select(flag => KeyValuePair.Create(flag.Key, flag.Value))).ToDictionary();
        return BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = all });
    }

    /// <summary>Opens the console, and logs in as <c>admin</c>.</summary>
    public static Task<ConsoleTab> OpenAsync(BrokerProcess broker) =>
        OpenAsync($"http://127.0.0.1:{broker.AdminPort}/");

    /// <summary>The same at a proxy. The host <c>proxy.test</c> is this machine, but no secure context.</summary>
    public static async Task<ConsoleTab> OpenAsync(string origin, string path = "")
    {
        var chromium = Programs.Require("chromium");
        var playwright = await Playwright.CreateAsync();
        try
        {
            var browser = await playwright.Chromium.LaunchAsync(
                new()
                {
                    ExecutablePath = chromium,
                    Args =
                    [
                        "--disable-background-networking",
                        "--disable-gpu",
                        "--host-resolver-rules=MAP proxy.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                    ],
                }
            );
            var context = await browser.NewContextAsync(
                new()
                {
                    ViewportSize = new() { Width = 1360, Height = 860 },
                    ReducedMotion = ReducedMotion.Reduce,
                }
            );
            var tab = new ConsoleTab(playwright, browser, await context.NewPageAsync(), origin);
            await tab.Page.GotoAsync(origin + path);
            await tab.LogInAsync("admin", Secrets.Right);
            return tab;
        }
        catch
        {
            // The browser ends with its driver.
            playwright.Dispose();
            throw;
        }
    }

    public async Task LogInAsync(string user, string password)
    {
        await Page.GetByLabel("User", new() { Exact = true }).FillAsync(user);
        await Page.GetByLabel("Password").FillAsync(password);
        await Page.Keyboard.PressAsync("Enter");
        await Page.Locator(".page-head").WaitForAsync();
    }

    /// <summary>Opens an address anew, as somebody does who was sent it.</summary>
    /// <param name="place">The part after <c>#/</c>.</param>
    public async Task GoToAsync(string place)
    {
        await Page.GotoAsync("about:blank");
        await Page.GotoAsync($"{_origin}#/{place}");
        await Page.Locator(".page-head").WaitForAsync();
    }

    /// <summary>Clicks the link of this name, in the menu or on the page.</summary>
    public Task FollowAsync(string name) =>
        Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).Last.ClickAsync();

    public ILocator Button(string name) => Main.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    /// <summary>The rows of the page's tables that have this text.</summary>
    public ILocator Rows(string text = "") => Main.Locator("tbody tr", new() { HasText = text });

    /// <summary>The value of one of the figures at the top of a page.</summary>
    public ILocator Figure(string label) => Main.Locator($".stat:has(.label:text-is('{label}')) .value");

    /// <summary>Clicks a button of the page, fills in the dialog's fields by their labels, and submits it.</summary>
    public async Task SubmitAsync(string button, params (string Label, string Text)[] fields)
    {
        await Button(button).First.ClickAsync();
        foreach (var (label, text) in fields)
        {
            await Dialog.Locator($"label:has(> span:has-text('{label}')) > :is(input, textarea)").First.FillAsync(text);
        }

        await SubmitDialogAsync();
    }

    /// <summary>Saves a picture of the page, if <c>CONSOLE_SCREENSHOTS</c> names a folder.</summary>
    public async Task SaveAsync(string name)
    {
        if (Environment.GetEnvironmentVariable("CONSOLE_SCREENSHOTS") is { Length: > 0 } folder)
        {
            await Page.ScreenshotAsync(new() { Path = Path.Combine(folder, $"{name}.png"), FullPage = true });
        }
    }

    public async Task SubmitDialogAsync()
    {
        await Dialog.Locator("[type=submit]").ClickAsync();
        // A refusal ends the wait, and is shown by the failure.
        await Assertions.Expect(Page.Locator("dialog[open]:not(:has(.notice.bad))")).ToHaveCountAsync(0);
        Assert.Empty(await Dialog.Locator(".notice.bad").AllInnerTextsAsync());
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{Page.Url}\n{await Page.InnerTextAsync("body")}");
            await _browser.CloseAsync();
        }
        finally
        {
            _playwright.Dispose();
        }

        Assert.True(_faults.IsEmpty, string.Join('\n', _faults.Distinct()));
    }
}
