using System.Diagnostics;
using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>Two brokers behind one nginx that speaks plain http. One has the manual's block, and the other a bare one.</summary>
[Trait("long", "console")]
public sealed partial class ProxiedConsoles
{
    [Fact]
    public async Task Consoles_under_two_paths_of_one_host_keep_their_sessions_and_make_changes()
    {
        var nginx = Programs.Require("/usr/sbin/nginx");
        await using var first = await ConsoleTab.StartBrokerAsync(("admin.trusted_proxies", "127.0.0.1"));
        await using var second = await ConsoleTab.StartBrokerAsync();
        var (folder, port) = (Directory.CreateTempSubdirectory("flymq-nginx-"), FreePorts.Take(1));
        var manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/admin-api.md"));
        var block = Block().Match(manual).Value.Replace(":8080;", $":{first.AdminPort}/;", StringComparison.Ordinal);
        await File.WriteAllTextAsync(
            Path.Combine(folder.FullName, "nginx.conf"),
            $$"""
            daemon off; master_process off; pid nginx.pid; error_log stderr; events { }
            http {
              access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
              server {
                listen 127.0.0.1:{{port}};
                location /first/ { {{block}} }
                location /second/ { proxy_pass http://127.0.0.1:{{second.AdminPort}}/; }
              }
            }
            """
        );
        using var proxy = Process.Start(nginx, ["-p", folder.FullName, "-c", "nginx.conf", "-e", "stderr"]);
        try
        {
            // nginx writes the file when it listens.
            while (!File.Exists(Path.Combine(folder.FullName, "nginx.pid")))
            {
                Assert.False(proxy.HasExited, "nginx has ended");
                await Task.Delay(20);
            }

            var origin = $"http://proxy.test:{port}/";
            await using var tab = await ConsoleTab.OpenAsync(origin, "first/");
            await tab.Page.GotoAsync($"{origin}second/");
            await tab.LogInAsync("admin", Secrets.Right);

            foreach (var (name, broker) in new[] { ("first", first), ("second", second) })
            {
                await tab.Page.GotoAsync($"{origin}{name}/");
                await tab.FollowAsync("Topics");
                await tab.Button("Create topic").First.ClickAsync();
                await tab.Dialog.GetByLabel("Name").FillAsync(name);
                await tab.SubmitDialogAsync();
                await Expect(tab.Main).ToContainTextAsync(name);
                using var kafka = new KafkaView(broker.Address);
                Assert.Equal([name], kafka.Admin.GetMetadata(TimeSpan.FromMinutes(1)).Topics.Select(t => t.Topic));
            }
        }
        finally
        {
            proxy.Kill();
            await proxy.WaitForExitAsync();
            folder.Delete(recursive: true);
        }
    }

    [GeneratedRegex(@"(?<=```nginx\nlocation / \{)[^}]+")]
    private static partial Regex Block();
}
