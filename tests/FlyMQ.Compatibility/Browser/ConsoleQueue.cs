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
        await Expect(tab.Figure("Dead")).ToHaveTextAsync("1");

        // The count has neither the letters of other groups, nor those of jobs that are not dead any more.
        await kafka.ProduceAsync("dlq.mails", "another group's letter");
        await tab.GoToAsync("groups/mailers");
        await Expect(tab.Figure("Dead")).ToHaveTextAsync("1");
        await tab.Button("Retry the job at offset 1 of mails-0").ClickAsync();
        await Expect(tab.Figure("Dead")).ToHaveTextAsync("0");

        await tab.Main.GetByLabel("State of the records").SelectOptionAsync("backoff");
        await Expect(tab.Rows("In flight")).ToHaveCountAsync(0);
        await tab.Rows("In back-off").Locator("a").ClickAsync();
        await tab.Page.WaitForURLAsync(url =>
            url.Contains("topics/mails/records?partition=0&from=0", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task An_operator_reads_dead_jobs_and_retries_or_discards_one_or_all()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("mails");
        string[] mails = ["old", "<b>anna</b>", """{"to":"bert"}""", "cleo", "dora"];
        await kafka.ProduceAsync("mails", mails);
        await using var worker = await QueueConsumer.ConnectAsync(
            new()
            {
                BootstrapServers = broker.Address,
                Group = "mailers",
                Topics = { "mails" },
            }
        );
        using var patience = new CancellationTokenSource();
        await using var jobs = worker.ReadAllAsync(patience.Token).GetAsyncEnumerator();
        async Task AnswerAsync(Func<QueueJob, Task<bool>> answer, params string[] values)
        {
            foreach (var value in values)
            {
                patience.CancelAfter(TimeSpan.FromMinutes(1));
                var failure = await Record.ExceptionAsync(async () => await jobs.MoveNextAsync());
                patience.CancelAfter(Timeout.InfiniteTimeSpan);
                Assert.True(failure is null, $"The job {value} has not come: {failure}");
                Assert.Equal(value, jobs.Current.ValueText);
                Assert.True(await answer(jobs.Current));
            }
        }

        await AnswerAsync(job => job.RejectAsync(), mails[..4]);
        await AnswerAsync(job => job.ReleaseAsync(), [.. Enumerable.Repeat("dora", 5)]);
        await kafka.Admin.DeleteRecordsAsync([new("mails", 0, 1)]);
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.GoToAsync("groups/mailers");

        await Expect(tab.Figure("Dead")).ToHaveTextAsync("5");
        await Expect(tab.Rows("<b>anna</b>")).ToContainTextAsync("Rejected");
        await Expect(tab.Rows("dora")).ToContainTextAsync("Delivery limit");
        await Expect(tab.Rows("The record is gone").Locator("button")).ToHaveCountAsync(1);
        await tab.SaveAsync("dead-jobs");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));
        await tab.Rows("bert").Locator(".opener").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("\"to\": \"bert\"");
        await tab.Page.Keyboard.PressAsync("Escape");

        await tab.Button("Retry the job at offset 2 of mails-0").ClickAsync();
        await AnswerAsync(job => job.AcceptAsync(), mails[2]);
        await tab.Button("Discard the job at offset 1 of mails-0").ClickAsync();
        await tab.SubmitDialogAsync();
        await Expect(tab.Figure("Dead")).ToHaveTextAsync("3");

        await tab.Main.GetByLabel("Reason of the dead jobs").SelectOptionAsync("delivery_limit");
        await Expect(tab.Rows("cleo")).ToHaveCountAsync(0);
        await tab.Button("Discard all").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("Discard 1 dead job (delivery limit)?");
        await tab.SubmitDialogAsync();
        await tab.Main.GetByLabel("Reason of the dead jobs").SelectOptionAsync("");
        await tab.Button("Retry all").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("1 job without a record will stay dead.");
        await tab.SaveAsync("dead-jobs-retry");
        await tab.SubmitDialogAsync();
        await AnswerAsync(job => job.AcceptAsync(), "cleo");

        await tab.Button("Discard all").ClickAsync();
        await tab.SubmitDialogAsync();
        await Expect(tab.Main).ToContainTextAsync("No job has been given up.");
        await Expect(tab.Figure("Dead")).ToHaveTextAsync("0");

        await worker.DisposeAsync();
        await tab.Button("Reset offsets").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("4 finished jobs and 0 dead jobs will run again");
        await tab.SaveAsync("queue-reset");
    }
}
