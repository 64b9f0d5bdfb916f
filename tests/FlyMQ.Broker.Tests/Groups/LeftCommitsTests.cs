using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using static FlyMQ.Broker.Tests.Running.Words;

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
}
