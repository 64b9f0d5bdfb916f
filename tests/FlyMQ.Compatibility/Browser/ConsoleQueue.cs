using Deque.AxeCore.Playwright;
using FlyMQ.Compatibility.Wire;
using FlyMQ.Queues;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleQueue
{
    [Fact]
    public async Task An_operator_sees_who_holds_a_job_and_why_others_wait()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("mails");
        await kafka.ProduceAsync("mails", "a", "b", "c", "d", "e");
        using var connection = await RawConnection.OpenAsync(broker.Port, TestContext.Current.CancellationToken);
        Task SetAsync(string key, string value) =>
            RawRequests.SetAsync(connection, RawRequests.GroupResource, "mailers", key, value);
        await SetAsync("share.auto.offset.reset", "earliest");
        await SetAsync("share.retry.backoff.ms", "300000");
        await SetAsync("errors.deadletterqueue.topic.name", "dlq.mails");
        await using var worker = await QueueConsumer.ConnectAsync(
            new()
            {
                BootstrapServers = broker.Address,
                Group = "mailers",
                Topics = { "mails" },
                ClientId = "<b>anna</b>",
            }
        );
        await using var jobs = worker.ReadAllAsync().GetAsyncEnumerator();
        Assert.True(await jobs.MoveNextAsync() && await jobs.Current.ReleaseAsync());
        Assert.True(await jobs.MoveNextAsync() && await jobs.Current.RejectAsync());
        Assert.True(await jobs.MoveNextAsync());

        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.GoToAsync("groups/mailers");

        await Expect(tab.Figure("Waiting")).ToHaveTextAsync("2");
        await Expect(tab.Figure("In back-off")).ToHaveTextAsync("1");
        await Expect(tab.Rows("In flight")).ToContainTextAsync("<b>anna</b> on 127.0.0.1");
        await Expect(tab.Main.Locator(".finding").First)
            .ToContainTextAsync("They go to dlq.mails. There is no such topic.");
        await tab.SaveAsync("queue");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));

        await RawRequests.CreateAsync(connection, "dlq.mails", 1, ("errors.deadletterqueue.group.enable", "true"));
        await Expect(tab.Figure("Dead letters")).ToHaveTextAsync("1");
        await tab.Main.GetByLabel("State of the records").SelectOptionAsync("backoff");
        await Expect(tab.Rows("In flight")).ToHaveCountAsync(0);
        await tab.Rows("In back-off").Locator("a").ClickAsync();
        await tab.Page.WaitForURLAsync(url =>
            url.Contains("topics/mails/records?partition=0&from=0", StringComparison.Ordinal)
        );
    }
}
