using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Leader;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>Where a schema check runs, and how it waits for a node that is behind.</summary>
public sealed class SchemaCheckTests(ProduceWorkTests.StoredBroker broker)
    : IClassFixture<ProduceWorkTests.StoredBroker>
{
    [Theory]
    [InlineData(false, true, ErrorCode.None)]
    [InlineData(true, true, ErrorCode.None)]
    [InlineData(false, false, ErrorCode.RequestTimedOut)]
    [InlineData(true, false, ErrorCode.RequestTimedOut)]
    public async Task An_unknown_id_waits_for_one_barrier_and_is_not_refused_for_good_without_it(
        bool opens,
        bool hasQuorum,
        ErrorCode error
    )
    {
        var asked = new SchemaValidation(Keys: null, SubjectStrategy.TopicNameStrategy, ChecksPayloads: opens);
        var scene = new Scene(new PartitionRules { Schemas = asked });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var (check, barriers) = (new LateCheck(opens), 0);
        var services = new ProduceServices(
            new PartitionLookup(all, broker.Metadata),
            broker.Logs,
            new HeavyWork(),
            TimeProvider.System,
            Tracing: null
        )
        {
            SchemaChecks = (_, _) => check,
            Barrier = new SharedBarrier(
                _ => ++barriers > 0 && hasQuorum ? default : throw new OperationCanceledException(),
                new FakeTimeProvider()
            ),
        };
        var request = Produce(scene.Log.Topic, Batches.At(1), scene.Log.Id.Partition);
        request.TopicData[0].PartitionData.Add(request.TopicData[0].PartitionData[0]);
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242));

        var started = await new ProduceHandler(services).StartAsync(
            request,
            new RequestContext(client, 12, "client", CancellationToken.None)
        );
        scene.Log.Flush();

        var answers = Assert.IsType<ProduceResponse>(await started.Answer).Responses[0].PartitionResponses;
        Assert.Equal(
            [(error, hasQuorum ? 0 : -1), (error, hasQuorum ? 1 : -1)],
            answers.Select(a => (a.ErrorCode, a.BaseOffset))
        );
        Assert.Equal(1, barriers);
        Assert.Equal(opens ? ["flymq-codec"] : [], check.Threads);
    }

    [Fact]
    public async Task Requests_that_come_during_a_barrier_share_the_next_one()
    {
        var (begun, ends) = (new SemaphoreSlim(0), new SemaphoreSlim(0));
        var barrier = new SharedBarrier(
            async limit =>
            {
                begun.Release();
                await ends.WaitAsync(limit);
            },
            new FakeTimeProvider()
        );
        var first = barrier.PassAsync();
        await begun.WaitAsync();
        Task<bool>[] later = [barrier.PassAsync(), barrier.PassAsync()];

        ends.Release();
        await begun.WaitAsync();

        Assert.True(await first);
        Assert.DoesNotContain(later, wait => wait.IsCompleted);
        ends.Release();
        Assert.All(await Task.WhenAll(later), Assert.True);
    }

    /// <summary>Knows the schema only after a barrier.</summary>
    private sealed class LateCheck(bool opens) : ISchemaCheck
    {
        public HashSet<string?> Threads { get; } = [];

        public bool OpensRecords => opens;

        public bool IsCurrent
        {
            get;
            set => (field, IsInDoubt) = (value, false);
        }

        public bool IsInDoubt { get; private set; }

        public long Steps => 0;

        public string? ProblemOf(in SchemaId key, in SchemaId value) => (IsInDoubt = !IsCurrent) ? "unknown" : null;

        public string? ProblemOf(in Records.Record record, long lastStep)
        {
            Threads.Add(Thread.CurrentThread.Name);
            return ProblemOf(key: default, value: default);
        }

        public void EndBatch() { }
    }
}
