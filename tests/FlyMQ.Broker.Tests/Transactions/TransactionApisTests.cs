using System.Runtime.CompilerServices;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Transactions;

/// <summary>Transactions over the wire, under both protocol versions.</summary>
public sealed class TransactionApisTests(TestBroker broker) : IClassFixture<TestBroker>, IAsyncLifetime
{
    private Client _client = null!;
    private string _name = "";

    public static TheoryData<bool> Versions => [false, true];

    public async ValueTask InitializeAsync() => _client = await broker.ConnectAsync();

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    [Fact]
    public async Task Version_2_is_a_finalised_feature()
    {
        var request = new ApiVersionsRequest { ClientSoftwareName = "a", ClientSoftwareVersion = "1" };
        var features = (await _client.AskAsync(request, 4)).FinalizedFeatures;
        Assert.Equal(2, features.Single(feature => feature.Name == "transaction.version").MaxVersionLevel);
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task Readers_see_whole_committed_transactions_and_nothing_else(bool version2)
    {
        var producer = await BeginAsync(version2);
        await _client.CreateAsync($"{_name}-b");
        foreach (var (value, commits) in new[] { ("one", true), ("two", false), ("three", true) })
        {
            await producer.SendAsync(_name, value);
            await producer.SendAsync($"{_name}-b", value);
            Assert.Equal(ErrorCode.None, await producer.EndAsync(commits));
        }

        await producer.SendAsync(_name, "open");
        await _client.AppendAsync(_name, Batches.Of("behind"));
        Assert.Equal(["one", "three"], await WireProducer.ReadCommittedAsync(_client, _name));
        Assert.Equal(["one", "three"], await WireProducer.ReadCommittedAsync(_client, $"{_name}-b"));
        var latest = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = 1,
            Topics = [new() { Name = _name, Partitions = [new() { Timestamp = -1 }] }],
        };
        Assert.Equal(6, (await _client.AskAsync(latest)).Topics[0].Partitions[0].Offset);
        Assert.Equal(8, (await _client.ListOffsetAsync(_name, -1)).Offset);
    }

    [Fact]
    public async Task A_commit_that_has_overtaken_its_first_batch_may_be_sent_again()
    {
        var producer = await BeginAsync(version2: true);
        foreach (var value in new[] { "one", "two" })
        {
            var early = new EndTxnRequest
            {
                TransactionalId = _name,
                ProducerId = producer.Identity.Id,
                ProducerEpoch = producer.Identity.Epoch,
                Committed = true,
            };
            Assert.Equal(ErrorCode.ConcurrentTransactions, (await _client.AskAsync(early, 5)).ErrorCode);
            await producer.SendAsync(_name, value);
            Assert.Equal(ErrorCode.None, await producer.EndAsync(commits: true));
        }

        await producer.ReachesAsync("CompleteCommit");
        Assert.Equal(["one", "two"], await WireProducer.ReadCommittedAsync(_client, _name));
        Assert.Equal(ErrorCode.InvalidTxnState, await producer.EndAsync(commits: true));
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_waiting_fetch_gets_what_an_abort_frees_with_the_aborted_list(bool version2)
    {
        var producer = await BeginAsync(version2);
        await producer.SendAsync(_name, "aborted");
        await _client.AppendAsync(_name, Batches.Of("plain"));
        await using var reader = await broker.ConnectAsync();
        var waiting = WireProducer.ReadCommittedAsync(reader, _name, maxWaitMs: 60_000);
        await producer.FinishAsync(commits: false);
        Assert.Equal(["plain"], await waiting);
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_produce_or_an_offset_after_the_abort_is_refused_and_nothing_hangs(bool version2)
    {
        var producer = await BeginAsync(version2);
        var then = producer.Identity;
        await producer.SendAsync(_name, "aborted");
        await producer.SendOffsetAsync(_name, _name, 1);
        await producer.FinishAsync(commits: false);

        var refusal = version2 ? ErrorCode.InvalidProducerEpoch : ErrorCode.InvalidTxnState;
        Assert.Equal(refusal, await producer.ProduceAsync(_name, "late", then));
        Assert.Equal(refusal, await producer.CommitOffsetAsync(_name, _name, 2, then));
        await _client.AppendAsync(_name, Batches.Of("plain"));
        Assert.Equal(["plain"], await WireProducer.ReadCommittedAsync(_client, _name));
        Assert.Equal((ErrorCode.None, -1), await StableOffsetAsync());
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task Offsets_are_unstable_until_their_marker_also_under_a_new_coordinator(bool version2)
    {
        var producer = await BeginAsync(version2);
        await _client.CommitAsync(_name, _name, 1);
        await producer.SendOffsetAsync(_name, _name, 5);
        Assert.Equal((ErrorCode.UnstableOffsetCommit, -1), await StableOffsetAsync());
        await broker.BeginNewLifeAsync();
        Assert.Equal((ErrorCode.UnstableOffsetCommit, -1), await StableOffsetAsync());
        Assert.Equal((ErrorCode.None, 1), await StableOffsetAsync(requireStable: false));

        await producer.FinishAsync(commits: true);
        Assert.Equal((ErrorCode.None, 5), await StableOffsetAsync());
        await broker.BeginNewLifeAsync();
        Assert.Equal((ErrorCode.None, 5), await StableOffsetAsync());
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_zombie_is_fenced_and_its_transaction_aborted(bool version2)
    {
        var zombie = await BeginAsync(version2);
        await zombie.SendAsync(_name, "zombie");
        var producer = await new WireProducer(_client, _name, version2).InitAsync();
        await producer.SendAsync(_name, "alive");
        Assert.Equal(ErrorCode.InvalidProducerEpoch, await zombie.ProduceAsync(_name, "late"));
        Assert.Equal(ErrorCode.ProducerFenced, await zombie.EndAsync(commits: true));
        await producer.FinishAsync(commits: true);
        Assert.Equal(["alive"], await WireProducer.ReadCommittedAsync(_client, _name));
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_transaction_times_out(bool version2)
    {
        var producer = await BeginAsync(version2, timeoutMs: 1);
        var before = broker.Broker.Transactions.TimedOut;
        Assert.Equal(ErrorCode.None, await producer.AddAsync(_name));
        await producer.ReachesAsync("CompleteAbort");
        Assert.Equal(ErrorCode.InvalidProducerEpoch, await producer.ProduceAsync(_name, "late"));
        Assert.Equal(ErrorCode.ProducerFenced, await producer.EndAsync(commits: true));
        Assert.Equal(before + 1, broker.Broker.Transactions.TimedOut);
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_transaction_ends_although_one_of_its_topics_is_deleted(bool version2)
    {
        var producer = await BeginAsync(version2);
        await _client.CreateAsync($"{_name}-b");
        await producer.SendAsync(_name, "kept");
        await producer.SendAsync($"{_name}-b", "deleted");
        await _client.DeleteAsync($"{_name}-b");
        await producer.FinishAsync(commits: true);
        Assert.Equal(["kept"], await WireProducer.ReadCommittedAsync(_client, _name));
    }

    [Fact]
    public async Task A_group_that_has_read_everything_has_no_lag()
    {
        var producer = await BeginAsync(version2: true);
        await producer.SendAsync(_name, "read");
        await producer.FinishAsync(commits: true);
        await producer.SendAsync(_name, "aborted");
        await producer.FinishAsync(commits: false);
        foreach (var (committed, expected) in new[] { (0, 1), (1, 0) })
        {
            await _client.CommitAsync(_name, _name, committed);
            var groups = await broker.Broker.GroupsAsync(CancellationToken.None);
            var lags = await broker.Broker.LagsAsync(groups, broker.Metadata.Image, CancellationToken.None);
            Assert.Equal(expected, Assert.Single(lags.Groups.Single(lag => lag.Group == _name).Partitions).Records);
        }
    }

    [Fact]
    public async Task Deleted_markers_and_aborted_records_are_no_loss_to_a_group()
    {
        var producer = await BeginAsync(version2: true);
        await producer.SendAsync(_name, "aborted");
        await producer.FinishAsync(commits: false);
        await producer.SendAsync(_name, "lost");
        await producer.FinishAsync(commits: true);
        await _client.CommitAsync(_name, _name, 0);
        await _client.AskAsync(
            new DeleteRecordsRequest { Topics = [new() { Name = _name, Partitions = [new() { Offset = -1 }] }] }
        );
        await Until.TrueAsync(() => Task.FromResult(broker.Broker.LostBy(_name).Count > 0), "the loss");
        Assert.Equal(1, Assert.Single(broker.Broker.LostBy(_name)).Records);
    }

    [Fact]
    public async Task An_administrator_finds_an_open_transaction_and_aborts_it()
    {
        var producer = await BeginAsync(version2: false);
        await producer.SendAsync(_name, "open");
        await _client.AppendAsync(_name, Batches.Of("plain"));

        var list = new ListTransactionsRequest { StateFilters = ["Ongoing"], TransactionalIdPattern = "An_admin.*" };
        Assert.Equal([_name], (await _client.AskAsync(list)).TransactionStates.Select(state => state.TransactionalId));
        Assert.Equal([_name], (await producer.DescribeAsync()).Topics.Select(topic => topic.Topic));
        var describe = new DescribeProducersRequest { Topics = [new() { Name = _name, PartitionIndexes = [0] }] };
        var open = Assert.Single((await _client.AskAsync(describe)).Topics[0].Partitions[0].ActiveProducers);
        Assert.Equal((producer.Identity.Id, 0), (open.ProducerId, open.CurrentTxnStartOffset));
        Assert.Equal(_name, Assert.Single(broker.Broker.Partitions.Find(_name, 0)!.OpenTransactions()).TransactionalId);

        var abort = new WriteTxnMarkersRequest.WritableTxnMarker
        {
            ProducerId = open.ProducerId,
            ProducerEpoch = (short)open.ProducerEpoch,
            CoordinatorEpoch = open.CoordinatorEpoch,
            Topics = [new() { Name = _name, PartitionIndexes = [0] }],
        };
        var written = await _client.AskAsync(new WriteTxnMarkersRequest { Markers = [abort] });
        Assert.Equal(ErrorCode.None, written.Markers[0].Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(["plain"], await WireProducer.ReadCommittedAsync(_client, _name));
    }

    [Fact]
    public async Task Partitions_are_added_all_or_not_at_all()
    {
        var producer = await BeginAsync(version2: false);
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = _name,
            V3AndBelowProducerId = producer.Identity.Id,
            V3AndBelowTopics =
            [
                new() { Name = _name, Partitions = [0, 1] },
                new() { Name = "__transaction_state", Partitions = [0] },
            ],
        };
        var topics = (await _client.AskAsync(request, 3)).ResultsByTopicV3AndBelow;
        Assert.Equal(
            [ErrorCode.OperationNotAttempted, ErrorCode.UnknownTopicOrPartition, ErrorCode.TopicAuthorizationFailed],
            topics.SelectMany(topic => topic.ResultsByPartition).Select(result => result.PartitionErrorCode)
        );
        Assert.Equal("Empty", (await producer.DescribeAsync()).TransactionState);
    }

    [Fact]
    public async Task Under_version_2_a_batch_cannot_overtake_the_first_one_of_its_transaction()
    {
        var producer = await BeginAsync(version2: true);
        var second = Words.Produce(_name, WireProducer.Batch(producer.Identity, sequence: 1, "second"));
        second.TransactionalId = _name;

        var early = (await _client.AskAsync(second, 12)).Responses[0].PartitionResponses[0];

        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, early.ErrorCode);
        await producer.SendAsync(_name, "first");
        await producer.SendAsync(_name, "second");
        await producer.FinishAsync(commits: true);
        Assert.Equal(["first", "second"], await WireProducer.ReadCommittedAsync(_client, _name));
    }

    private async Task<WireProducer> BeginAsync(
        bool version2,
        int timeoutMs = 60_000,
        [CallerMemberName] string test = ""
    )
    {
        _name = $"{test}-{version2}";
        await _client.CreateAsync(_name);
        return await new WireProducer(_client, _name, version2).InitAsync(timeoutMs);
    }

    private async Task<(ErrorCode, long)> StableOffsetAsync(bool requireStable = true)
    {
        var request = new OffsetFetchRequest
        {
            GroupId = _name,
            RequireStable = requireStable,
            Topics = [new() { Name = _name, PartitionIndexes = [0] }],
        };
        OffsetFetchResponse response = null!;
        await Until.TrueAsync(
            async () => (response = await _client.AskAsync(request, 7)).ErrorCode == ErrorCode.None,
            "the group's coordinator"
        );
        var partition = response.Topics[0].Partitions[0];
        return (partition.ErrorCode, partition.CommittedOffset);
    }
}
