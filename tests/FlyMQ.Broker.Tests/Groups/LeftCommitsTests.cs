using System.Security.Cryptography.X509Certificates;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>Commits that a client has left on a closed connection. The broker carried them out over what other clients had done since.</summary>
public sealed class LeftCommitsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const long Newer = 1_000_000;

    /// <summary>The larger number of commits fills the receive buffer, so that the transport does not notice the end.</summary>
    [Theory, InlineData("commit", 300), InlineData("commit", 1500), InlineData("delete-offset", 300), InlineData("delete-group", 300)]
    public async Task Commits_of_a_closed_connection_undo_nothing_that_another_client_was_told(string change, int commits)
    {
        await using var other = await broker.ConnectAsync();
        var name = $"{change}-{commits}";
        await other.CreateAsync(name);
        await other.CommitAsync(name, name, offset: 0);
        await other.CommitAsync($"{name}-end", name, offset: 0);
        await using (var client = await broker.ConnectAsync())
        {
            await client.SendBytesAsync(
                (byte[])[.. Enumerable.Range(1, commits).SelectMany(offset => client.Encode(Commit(name, name, offset), 8).Frame), .. client.Encode(Commit($"{name}-end", name, 1), 8).Frame]);
        }

        // A commit that is under way when its client goes may come last, as in Kafka.
        var atEnd = await CommittedAsync(other, name, name);
        await Until.TrueAsync(async () => await CommittedAsync(other, name, name) >= Math.Min(commits, atEnd + 10), "further commits");
        Assert.Equal(ErrorCode.None, await ChangeAsync(other, change, name));
        await Until.TrueAsync(async () => await CommittedAsync(other, $"{name}-end", name) == 1, "the last commit of the closed connection");
        Assert.Equal(change == "commit" ? Newer : -1, await CommittedAsync(other, name, name));
    }

    /// <summary>The transport reads nothing while a request waits, and the heartbeat looks once a second. So the fetch ends before either of them notices the end.</summary>
    [Fact]
    public async Task A_commit_behind_a_fetch_gives_way_although_the_connection_has_not_noticed_its_end()
    {
        await using var other = await broker.ConnectAsync();
        await other.CreateAsync("behind");
        await other.CommitAsync("behind", "behind", offset: 0);
        await other.CommitAsync("behind-end", "behind", offset: 0);
        for (var round = 1; round <= 5; round++)
        {
            await using (var client = await broker.ConnectAsync())
            {
                var fetch = Fetch("behind", round - 1);
                (fetch.MinBytes, fetch.MaxWaitMs) = (1, 60_000);
                await client.SendBytesAsync(
                    (byte[])[
                        .. client.Encode(Commit("behind-end", "behind", 1000 + round), 8).Frame, .. client.Encode(fetch, 12).Frame,
                        .. client.Encode(Commit("behind", "behind", 1), 8).Frame, .. client.Encode(Commit("behind-end", "behind", round), 8).Frame,
                    ]);
                // With an unread answer the end would be a reset, and the next send would fail.
                await client.ReceiveFrameAsync();
                await other.CommitAsync("behind", "behind", Newer);
            }

            await other.ProduceAsync("behind", Batches.Of("wakes the fetch"));
            await Until.TrueAsync(async () => await CommittedAsync(other, "behind-end", "behind") == round, "the last commit of the closed connection");
            Assert.Equal(Newer, await CommittedAsync(other, "behind", "behind"));
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_deletion_behind_the_commits_of_a_closed_connection_spares_records_that_were_written_since(bool ofTopic)
    {
        await using var other = await broker.ConnectAsync();
        var name = $"spared-{ofTopic}";
        await other.CreateAsync(name);
        await other.CommitAsync(name, name, offset: 0);
        await other.CreateAsync($"{name}-end");
        await using (var client = await broker.ConnectAsync())
        {
            var fetch = Fetch(name, 0);
            (fetch.MinBytes, fetch.MaxWaitMs) = (1, 60_000);
            await client.SendBytesAsync(
                (byte[])[
                    .. client.Encode(fetch, 12).Frame, .. client.Encode(Commit(name, name, 1), 8).Frame,
                    .. ofTopic
                        ? client.Encode(new DeleteTopicsRequest { TopicNames = [name], TimeoutMs = 10_000 }, 5).Frame
                        : client.Encode(new DeleteRecordsRequest { Topics = [new() { Name = name, Partitions = [new() { Offset = -1 }] }], TimeoutMs = 10_000 }, 2).Frame,
                    .. client.Encode(Commit(name, $"{name}-end", 1), 8).Frame,
                ]);
        }

        await other.AppendAsync(name, Batches.Of("written since"));
        await Until.TrueAsync(async () => await CommittedAsync(other, name, $"{name}-end") == 1, "the last commit of the closed connection");
        // Both go through the queues of the deletions, so these would be done.
        await other.CreateAsync($"{name}-last");
        await other.AppendAsync(name, Batches.Of("last"));
        Assert.Equal(["written since", "last"], (await other.FetchAsync(Fetch(name, 0))).Values());
    }

    [Fact]
    public async Task The_first_two_requests_of_a_closed_connection_are_carried_out()
    {
        await using var other = await broker.ConnectAsync();
        await other.CreateAsync("waits");
        await other.CreateAsync("goes");
        await using (var client = await broker.ConnectAsync())
        {
            var fetch = Fetch("waits", 0);
            (fetch.MinBytes, fetch.MaxWaitMs) = (1, 60_000);
            await client.SendBytesAsync((byte[])[.. client.Encode(fetch, 12).Frame, .. client.Encode(new DeleteTopicsRequest { TopicNames = ["goes"], TimeoutMs = 10_000 }, 5).Frame]);
        }

        await other.AppendAsync("waits", Batches.Of("wakes the fetch"));

        await Until.TrueAsync(() => Task.FromResult(broker.Metadata.Image.TopicOrNull("goes") is null), "the deletion");
    }

    [Fact]
    public async Task The_last_commit_of_a_closed_connection_replaces_what_another_client_committed_before_it()
    {
        await using var other = await broker.ConnectAsync();
        await other.CreateAsync("before");
        await using (var client = await broker.ConnectAsync())
        {
            await client.CommitAsync("before", "before", offset: 1);
            await other.CommitAsync("before", "before", Newer);
            await client.SendBytesAsync((byte[])[.. Enumerable.Range(1, 50).SelectMany(offset => client.Encode(Commit("before", "before", offset), 8).Frame)]);
        }

        await Until.TrueAsync(async () => await CommittedAsync(other, "before", "before") == 50, "the last commit");
    }

    private static OffsetCommitRequest Commit(string group, string topic, long offset) =>
        new() { GroupId = group, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = offset }] }] };

    private static async Task<ErrorCode> ChangeAsync(Client client, string change, string name) => change switch
    {
        "commit" => (await client.AskAsync(Commit(name, name, Newer), 8)).Topics[0].Partitions[0].ErrorCode,
        "delete-group" => (await client.AskAsync(new DeleteGroupsRequest { GroupsNames = [name] })).Results[0].ErrorCode,
        _ => (await client.AskAsync(new OffsetDeleteRequest { GroupId = name, Topics = [new() { Name = name, Partitions = [new() { PartitionIndex = 0 }] }] })).Topics[0].Partitions[0].ErrorCode,
    };

    private static async Task<long> CommittedAsync(Client client, string group, string topic) =>
        (await client.AskAsync(new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [0] }] }] }, 9))
        .Groups[0].Topics[0].Partitions[0].CommittedOffset;

    public sealed class Encrypted(TlsTests.Broker broker) : IClassFixture<TlsTests.Broker>
    {
        /// <summary>TLS hands over one record at a time. So a commit that had waited in a record of its own passed for new.</summary>
        [Fact]
        public async Task A_commit_that_has_waited_below_the_encryption_gives_way()
        {
            var file = broker.Certificates.Issue("anna.pem", "CN=Anna,OU=sales", TimeSpan.FromDays(1), isClient: true);
            using var certificate = X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file));
            await using var other = await Client.ConnectTlsAsync(broker.Mutual, broker.Certificates.Authority, certificate);
            await other.CreateAsync("below");
            await other.CreateAsync("end");
            await other.CommitAsync("below", "below", offset: 0);
            for (var round = 1; round <= 5; round++)
            {
                await using (var client = await Client.ConnectTlsAsync(broker.Mutual, broker.Certificates.Authority, certificate))
                {
                    var fetch = Fetch("below", round - 1);
                    (fetch.MinBytes, fetch.MaxWaitMs) = (1, 60_000);
                    await client.SendBytesAsync((byte[])[.. client.Encode(Commit("below", "end", 1000 + round), 8).Frame, .. client.Encode(fetch, 12).Frame]);
                    await client.ReceiveFrameAsync();
                    await client.SendBytesAsync((byte[])[.. client.Encode(Commit("below", "below", 1), 8).Frame, .. client.Encode(Commit("below", "end", round), 8).Frame]);
                }

                await other.CommitAsync("below", "below", Newer);
                // Only a connection that has been busy for a turn asks its socket.
                await Task.Delay(2 * ClientConnection.Turn, TestContext.Current.CancellationToken);
                await other.ProduceAsync("below", Batches.Of("wakes the fetch"));
                await Until.TrueAsync(async () => await CommittedAsync(other, "below", "end") == round, "the last commit of the closed connection");
                Assert.Equal(Newer, await CommittedAsync(other, "below", "below"));
            }
        }
    }
}
