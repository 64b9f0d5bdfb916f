using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>The group APIs, as clients see them. The answers were compared with those of Apache Kafka 4.4.</summary>
public sealed class GroupApisTests(TestBroker broker) : IClassFixture<TestBroker>
{
    [Fact]
    public async Task A_topic_that_is_created_again_has_no_committed_offsets_however_many_there_were()
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        // Their deletions take more than one batch of the largest size.
        var topic = new string('t', 180);
        var groups = Enumerable.Range(0, 100).Select(g => $"{g}{new string('g', 100)}").ToList();
        await client.CreateAsync(topic, partitions: 40);
        foreach (var group in groups)
        {
            Assert.Equal([ErrorCode.None], (await CommitAsync(client, group, topic, partitions: 40, version: 9)).Distinct());
        }

        await client.DeleteAsync(topic);
        await client.CreateAsync(topic, partitions: 40);
        foreach (var group in groups)
        {
            var fetched = await client.AskAsync(
                new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [.. Enumerable.Range(0, 40)] }] }] }, 9);
            Assert.Equal([-1L], Assert.Single(Assert.Single(fetched.Groups).Topics).Partitions.Select(p => p.CommittedOffset).Distinct());
            var all = await client.AskAsync(new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = null }] }, 9);
            Assert.Empty(Assert.Single(all.Groups).Topics);
        }
    }

    [Fact]
    public async Task The_group_with_the_empty_id_commits_and_is_deleted_like_others()
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync("of-nobody");
        Assert.Equal([ErrorCode.None], await CommitAsync(client, "", "of-nobody", 1, version: 8));
        Assert.Equal(ErrorCode.None, Assert.Single((await client.AskAsync(new DeleteGroupsRequest { GroupsNames = [""] })).Results).ErrorCode);
        Assert.Equal(ErrorCode.GroupIdNotFound, Assert.Single((await client.AskAsync(new DeleteGroupsRequest { GroupsNames = [""] })).Results).ErrorCode);
    }

    [Fact]
    public async Task Thousands_of_groups_are_answered_in_the_order_of_the_request()
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync("of-some");
        var names = Enumerable.Range(0, 12_000).Select(i => $"group-{i}").ToList();
        // At both ends of what the shards decide on at once, and in the middle.
        int[] present = [0, 4999, 5000, 7777, 11_999];
        foreach (var i in present)
        {
            Assert.Equal([ErrorCode.None], await CommitAsync(client, names[i], "of-some", 1, version: 8));
        }

        var described = (await client.AskAsync(new DescribeGroupsRequest { Groups = names }, 5)).Groups;
        Assert.Equal(names, described.Select(g => g.GroupId));
        Assert.Equal(present, Enumerable.Range(0, names.Count).Where(i => described[i].GroupState == "Empty"));
        var fetched = (await client.AskAsync(
            new OffsetFetchRequest { Groups = [.. names.Select(name => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = name, Topics = null })] }, 9)).Groups;
        Assert.Equal(names, fetched.Select(g => g.GroupId));
        Assert.Equal(present, Enumerable.Range(0, names.Count).Where(i => fetched[i].Topics.Count == 1));
        var deleted = (await client.AskAsync(new DeleteGroupsRequest { GroupsNames = names })).Results;
        Assert.Equal(names, deleted.Select(g => g.GroupId));
        Assert.Equal(present, Enumerable.Range(0, names.Count).Where(i => deleted[i].ErrorCode == ErrorCode.None));
        Assert.All(deleted.Where((_, i) => !present.Contains(i)), g => Assert.Equal(ErrorCode.GroupIdNotFound, g.ErrorCode));
    }

    [Theory]
    [InlineData(8, ErrorCode.IllegalGeneration)]
    [InlineData(9, ErrorCode.GroupIdNotFound)]
    public async Task A_member_of_a_group_that_is_not_there_commits_nothing(short version, ErrorCode error)
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync($"unread-{version}");
        Assert.Equal([error], await CommitAsync(client, "not-there", $"unread-{version}", 1, version, generation: 1));
        Assert.Equal([ErrorCode.None], await CommitAsync(client, $"simple-{version}", $"unread-{version}", 1, version));
    }

    [Fact]
    public async Task Commits_are_kept_through_every_new_leader_epoch()
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync("epochs");
        var lives = Task.Run(async () =>
        {
            for (var i = 0; i < 20; i++)
            {
                await broker.BeginNewLifeAsync();
                await Task.Delay(5);
            }
        });
        var acknowledged = 0L;
        for (var offset = 1L; !lives.IsCompleted || acknowledged == 0; offset++)
        {
            acknowledged = (await CommitAsync(client, "epochs", "epochs", 1, version: 9, offset: offset))[0] == ErrorCode.None ? offset : acknowledged;
        }

        await lives;
        var committed = -1L;
        await Until.TrueAsync(
            async () =>
            {
                var group = Assert.Single((await client.AskAsync(new OffsetFetchRequest { Groups = [new() { GroupId = "epochs", Topics = [new() { Name = "epochs", PartitionIndexes = [0] }] }] }, 9)).Groups);
                committed = group.ErrorCode == ErrorCode.None ? group.Topics[0].Partitions[0].CommittedOffset : -1;
                return group.ErrorCode == ErrorCode.None;
            },
            "the coordinator");
        Assert.InRange(committed, acknowledged, long.MaxValue);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(9)]
    public async Task OffsetFetch_returns_a_partition_once_however_often_the_request_names_it(short version)
    {
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync($"repeated-{version}", partitions: 2);
        var metadata = new string('m', 4000);
        await client.AskAsync(new OffsetCommitRequest
        {
            GroupId = "repeating", GenerationIdOrMemberEpoch = -1,
            Topics = [new() { Name = $"repeated-{version}", Partitions = [new() { PartitionIndex = 1, CommittedOffset = 5, CommittedMetadata = metadata }] }],
        }, 8);

        List<int> partitions = [0, .. Enumerable.Repeat(1, 1000)];
        var request = version < 8
            ? new OffsetFetchRequest { GroupId = "repeating", Topics = [new() { Name = $"repeated-{version}", PartitionIndexes = partitions }, new() { Name = $"repeated-{version}", PartitionIndexes = partitions }] }
            : new OffsetFetchRequest
            {
                Groups = [new() { GroupId = "repeating", Topics = [new() { Name = $"repeated-{version}", PartitionIndexes = partitions }, new() { Name = $"repeated-{version}", PartitionIndexes = partitions }] }],
            };
        var response = await client.AskAsync(request, version);

        Assert.Equal(
            [(0, -1L, ""), (1, 5L, metadata)],
            version < 8
                ? Assert.Single(response.Topics).Partitions.Select(p => (p.PartitionIndex, p.CommittedOffset, p.Metadata!))
                : Assert.Single(Assert.Single(response.Groups).Topics).Partitions.Select(p => (p.PartitionIndex, p.CommittedOffset, p.Metadata!)));
    }

    /// <summary>A few bytes of the request can ask for all offsets of a group, and for kilobytes of metadata with each.</summary>
    [Fact]
    [Trait("long", "sizes")]
    public async Task Groups_whose_offsets_do_not_fit_one_answer_are_answered_when_the_client_asks_again()
    {
        const int groups = 250, partitions = 25, limit = 16 << 20;
        await using var client = await broker.ConnectAsync();
        await FindAsync(client);
        await client.CreateAsync("of-many", partitions);
        var metadata = new string('m', 4000);
        // Commits on several connections share their flushes.
        await Task.WhenAll(Enumerable.Range(0, groups).Chunk(groups / 10).Select(async part =>
        {
            await using var committing = await broker.ConnectAsync();
            foreach (var i in part)
            {
                Assert.Equal([ErrorCode.None], (await CommitAsync(committing, $"many-{i}", "of-many", partitions, version: 8, offset: i, metadata: metadata)).Distinct());
            }
        }));

        var answers = new List<int>();
        for (var left = Enumerable.Range(0, groups).ToList(); left.Count > 0;)
        {
            var fetched = (await client.AskAsync(
                new OffsetFetchRequest { Groups = [.. left.Select(i => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = $"many-{i}", Topics = null })] }, 9)).Groups;
            Assert.Equal(left.Select(i => $"many-{i}"), fetched.Select(g => g.GroupId));
            Assert.All(fetched, g => Assert.True(g.ErrorCode is ErrorCode.None or ErrorCode.CoordinatorLoadInProgress, $"{g.ErrorCode}"));
            var answered = left.Where((_, i) => fetched[i].ErrorCode == ErrorCode.None).ToList();
            Assert.NotEmpty(answered);
            foreach (var i in answered)
            {
                var topic = Assert.Single(fetched[left.IndexOf(i)].Topics);
                Assert.Equal(Enumerable.Range(0, partitions).Select(p => (p, (long)i, metadata)), topic.Partitions.OrderBy(p => p.PartitionIndex).Select(p => (p.PartitionIndex, p.CommittedOffset, p.Metadata!)));
            }

            answers.Add(answered.Count);
            left = [.. left.Except(answered)];
        }

        Assert.Equal(2, answers.Count);
        Assert.All(answers, count => Assert.InRange(count * partitions * metadata.Length, 1, limit));
    }

    private static async Task FindAsync(Client client) => await Until.TrueAsync(
        async () =>
        {
            var found = await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = ["g"] });
            return found.Coordinators[0].ErrorCode == ErrorCode.None && (await client.AskAsync(new ListGroupsRequest())).ErrorCode == ErrorCode.None;
        },
        "the coordinator");

    private static async Task<IReadOnlyList<ErrorCode>> CommitAsync(
        Client client, string group, string topic, int partitions, short version, int generation = -1, long offset = 5, string? metadata = null)
    {
        var response = await client.AskAsync(
            new OffsetCommitRequest
            {
                GroupId = group,
                GenerationIdOrMemberEpoch = generation,
                Topics = [new() { Name = topic, Partitions = [.. Enumerable.Range(0, partitions).Select(p => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = p, CommittedOffset = offset, CommittedMetadata = metadata })] }],
            },
            version);
        return [.. Assert.Single(response.Topics).Partitions.Select(p => p.ErrorCode)];
    }
}
