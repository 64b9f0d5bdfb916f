using System.Net.Sockets;
using FlyMQ.Client;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class ShareGroupTests(SharedBroker broker)
{
    [Fact]
    public async Task A_share_group_is_shown_and_reset_and_its_dead_records_are_redriven()
    {
        const string Group = "mailers",
            Topic = "mails";
        await broker.CreateAsync(Topic, 1, "a", "b", "c", "d");
        await broker.RunAsync("topics create dlq.mails --config errors.deadletterqueue.group.enable=true");
        using var socket = new TcpClient("127.0.0.1", broker.Port);
        var member = new Member(socket, Group, Topic);
        await member.JoinAsync();
        Assert.Equal("0-3#1", await member.FetchAsync());
        await member.AcknowledgeAsync(0, [3, 3, 1]);
        async Task<string> OffsetAsync() =>
            string.Join(',', (await broker.RunAsync($"groups lag {Group} -o csv")).Lines[1].Split(',')[..5]);
        await UntilAsync(async () => await OffsetAsync() == "mails,0,3,4,1");

        Assert.Equal("mailers Stable share 1 1 mails", (await broker.RunAsync("groups list --topic mails")).Rows[1]);
        Assert.Contains((await broker.RunAsync($"groups describe {Group}")).Rows, row =>
            row.StartsWith("m - mailer 127.0.0.1 mails:0 1 ", StringComparison.Ordinal)
        );
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(await broker.MetricsUrlAsync());
        Assert.Contains(
            "flymq_share_records{group=\"mailers\",state=\"acquired\"} 1",
            metrics,
            StringComparison.Ordinal
        );
        // The alerts for lag fire only for groups that have this series.
        Assert.Contains(
            "flymq_consumer_group_last_commit_age_seconds{group=\"mailers\"}",
            metrics,
            StringComparison.Ordinal
        );

        await broker.RunAsync("topics purge mails --before 1 --yes");
        (await broker.TryAsync($"groups redrive {Group} --since 5 --yes")).FailedWith("takes no offset");
        Assert.Equal(
            "2,0,0,0,0",
            (await broker.RunAsync($"groups redrive {Group} --since 1h --dry-run -o csv")).Lines[1]
        );
        Assert.Equal(
            "2,1,0,1,0",
            (await broker.RunAsync($"groups redrive {Group} --since earliest --yes -o csv")).Lines[1]
        );
        Assert.Equal("1-1#1", await member.FetchAsync());
        Assert.Contains(
            "Group:mailers",
            (await broker.RunAsync("audit list --type group.redrive")).Output,
            StringComparison.Ordinal
        );

        (await broker.TryAsync($"groups reset {Group} --to 2 --yes")).FailedWith("member");
        await member.BeatAsync(epoch: -1);
        await broker.RunAsync($"groups reset {Group} --to 2 --yes");
        Assert.Equal("mails,0,2,4,2", await OffsetAsync());
        await broker.RunAsync($"groups delete {Group} --yes");
        (await broker.TryAsync($"groups redrive {Group} --since earliest --yes")).FailedWith("does not exist");
    }

    [Fact]
    public async Task A_redrive_that_is_repeated_runs_only_the_jobs_of_new_letters()
    {
        using var socket = new TcpClient("127.0.0.1", broker.Port);
        var member = await RejectTwoAsync(socket, "billers", "bills");
        Assert.Equal(["2", "2"], (await RedriveAsync("billers"))[..2]);
        Assert.Equal("0-1#1", await member.FetchAsync());
        await member.AcknowledgeAsync(0, [1, 3]);
        await UntilFinishedAsync("billers");

        Assert.Equal(["3", "1", "0", "0", "2"], await RedriveAsync("billers"));

        Assert.Equal("1-1#1", await member.FetchAsync());
    }

    [Fact]
    public async Task The_letters_of_a_deleted_topic_redrive_nothing_in_its_namesake()
    {
        using var socket = new TcpClient("127.0.0.1", broker.Port);
        await RejectTwoAsync(socket, "packers", "parcels");
        await broker.RunAsync("topics delete parcels --yes");
        await broker.CreateAsync("parcels", 1, "c", "d");
        var member = new Member(socket, "packers", "parcels");
        await member.JoinAsync();
        Assert.Equal("0-1#1", await member.FetchAsync());
        await member.AcknowledgeAsync(0, [1, 1]);

        Assert.Equal(["2", "0", "0", "2"], (await RedriveAsync("packers"))[..4]);
    }

    [Fact]
    public async Task A_letter_that_a_client_has_written_runs_no_accepted_job_again()
    {
        using var socket = new TcpClient("127.0.0.1", broker.Port);
        var member = await RejectTwoAsync(socket, "payers", "payments");
        await broker.RunAsync("produce payments", "c\n");
        Assert.Equal("2-2#1", await member.FetchAsync());
        await member.AcknowledgeAsync(2, [1]);
        await UntilFinishedAsync("payers");
        string[] headers = ["group=payers", "topic=payments", "partition=0", "offset=2"];
        await broker.RunAsync(
            $"produce dlq.payments {string.Join(' ', headers.Select(one => $"--header __dlq.errors.{one}"))}",
            "forged\n"
        );

        Assert.Equal(["3", "2", "0", "0", "1"], await RedriveAsync("payers"));

        Assert.Equal("0-1#1", await member.FetchAsync());
    }

    private async Task<Member> RejectTwoAsync(TcpClient socket, string group, string topic)
    {
        await broker.CreateAsync(topic, 1, "a", "b");
        await broker.RunAsync($"topics create dlq.{topic} --config errors.deadletterqueue.group.enable=true");
        var member = new Member(socket, group, topic);
        await member.JoinAsync();
        Assert.Equal("0-1#1", await member.FetchAsync());
        await member.AcknowledgeAsync(0, [3, 3]);
        await UntilFinishedAsync(group);
        return member;
    }

    private Task UntilFinishedAsync(string group) =>
        UntilAsync(async () => (await broker.RunAsync($"groups lag {group} -o csv")).Lines[1].Split(',')[4] == "0");

    private async Task<string[]> RedriveAsync(string group) =>
        (await broker.RunAsync($"groups redrive {group} --since earliest --yes -o csv")).Lines[1].Split(',');

    private static async Task UntilAsync(Func<Task<bool>> holds)
    {
        using var patience = new CancellationTokenSource(SharedBroker.Patience);
        while (!await holds())
        {
            await Task.Delay(10, patience.Token);
        }
    }

    private sealed class Member(TcpClient socket, string group, string topic)
    {
        private readonly KafkaConnection _connection = new(socket.GetStream(), "mailer", maxAnswerBytes: 1 << 20);
        private Guid _topicId;
        private int _sessionEpoch;

        public async Task JoinAsync()
        {
            await _connection.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group] }, default);
            await _connection.AskAsync(
                new IncrementalAlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = 32,
                            ResourceName = group,
                            Configs =
                            [
                                new() { Name = "share.auto.offset.reset", Value = "earliest" },
                                new() { Name = "errors.deadletterqueue.topic.name", Value = $"dlq.{topic}" },
                            ],
                        },
                    ],
                },
                default
            );
            await UntilAsync(async () =>
                (_topicId = (await BeatAsync(epoch: 0)).Assignment?.TopicPartitions[0].TopicId ?? default) != default
            );
        }

        public async Task<ShareGroupHeartbeatResponse> BeatAsync(int epoch) =>
            await _connection.AskAsync(
                new ShareGroupHeartbeatRequest
                {
                    GroupId = group,
                    MemberId = "m",
                    MemberEpoch = epoch,
                    SubscribedTopicNames = [topic],
                },
                default
            );

        public async Task<string> FetchAsync()
        {
            var request = new ShareFetchRequest
            {
                GroupId = group,
                MemberId = "m",
                ShareSessionEpoch = _sessionEpoch++,
                MaxWaitMs = 30_000,
                MaxRecords = 10,
                Topics = [new() { TopicId = _topicId, Partitions = [new()] }],
            };
            var acquired = (await _connection.AskAsync(request, default)).Responses[0].Partitions[0].AcquiredRecords;
            return string.Join(' ', acquired.Select(run => $"{run.FirstOffset}-{run.LastOffset}#{run.DeliveryCount}"));
        }

        public async Task AcknowledgeAsync(long first, List<sbyte> types)
        {
            ShareAcknowledgeRequest.AcknowledgementBatch batch = new()
            {
                FirstOffset = first,
                LastOffset = first + types.Count - 1,
                AcknowledgeTypes = types,
            };
            var request = new ShareAcknowledgeRequest
            {
                GroupId = group,
                MemberId = "m",
                ShareSessionEpoch = _sessionEpoch++,
                Topics = [new() { TopicId = _topicId, Partitions = [new() { AcknowledgementBatches = [batch] }] }],
            };
            Assert.Equal(
                ErrorCode.None,
                (await _connection.AskAsync(request, default)).Responses[0].Partitions[0].ErrorCode
            );
        }
    }
}
