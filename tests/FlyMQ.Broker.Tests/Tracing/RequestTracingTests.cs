using System.Buffers;
using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tracing;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.Broker.Tests.Tracing.TracedBatches;

namespace FlyMQ.Broker.Tests.Tracing;

public sealed class RequestTracingTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(CompressionType.None, true, 0.0, true)]
    [InlineData(CompressionType.None, false, 1.0, false)]
    [InlineData(CompressionType.None, null, 1.0, true)]
    [InlineData(CompressionType.None, null, 0.0, false)]
    // A header that is compressed decides nothing until the rate has.
    [InlineData(CompressionType.Zstd, true, 0.0, false)]
    [InlineData(CompressionType.Zstd, true, 1.0, true)]
    [InlineData(CompressionType.Gzip, false, 1.0, false)]
    [InlineData(CompressionType.Lz4, null, 1.0, true)]
    [InlineData(CompressionType.Snappy, null, 0.0, false)]
    public void The_clients_decision_to_sample_wins_and_without_one_the_rate_decides(CompressionType compression, bool? client, double rate, bool traced) =>
        Assert.Equal(traced, Tracing(rate).Produce(new(Of(compression, client is { } sampled ? Parent(sampled) : null)), Request()) is not null);

    [Fact]
    public void The_last_of_ten_thousand_records_makes_its_batch_traced() =>
        Assert.NotNull(Tracing(0).Produce(new(Of([.. Enumerable.Repeat(Parent(sampled: false), 9999), Parent()])), Request()));

    [Fact]
    public void Bytes_that_are_no_batch_are_traced_by_the_rate()
    {
        foreach (var bytes in new[] { [], new byte[10], new byte[200], Of(Parent())[..^1] })
        {
            Assert.NotNull(Tracing(1).Produce(new(bytes), Request()));
            Assert.Null(Tracing(0).Produce(new(bytes), Request()));
        }
    }

    [Fact]
    public void Batch_that_is_too_large_to_be_opened_has_no_parent_and_is_traced()
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        builder.Append(0, null, new byte[9 << 20], new RecordHeader("traceparent", System.Text.Encoding.ASCII.GetBytes(Parent(sampled: false))));
        Assert.NotNull(Tracing(1).Produce(new(builder.Build()), Request()));
    }

    /// <summary>Batches for a topic that does not exist kept all threads for half a minute. A batch that was not opened is traced although its client has decided against it.</summary>
    [Theory]
    [InlineData(CompressionType.Zstd, false)]
    [InlineData(CompressionType.None, true)]
    public void A_refused_batch_is_searched_only_if_it_is_not_compressed(CompressionType compression, bool isSearched)
    {
        var tracing = new BatchTracing(Tracing(1), Request());
        tracing.Begin("unknown", 0, new(Of(compression, Parent(sampled: false))));
        Assert.Equal(isSearched, tracing.Trace is null);
    }

    [Fact]
    public void A_compressed_batch_that_is_put_off_and_then_accepted_is_searched()
    {
        var tracing = new BatchTracing(Tracing(1), Request());
        var partition = new Partition(new MemoryLog(), new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        var batch = new ReadOnlySequence<byte>(Of(CompressionType.Zstd, Parent(sampled: false)));
        tracing.Begin("orders", 0, batch);
        tracing.Appended(partition, partition.PutOff(batch));
        tracing.OnAccepted(partition, hasHeaders: true);
        Assert.Null(tracing.Trace);
    }

    /// <summary>One address that read no answers filled the heap with these notes in half a minute.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_notes_of_unanswered_requests_have_a_bound_of_memory(bool produces)
    {
        var tracing = Tracing(1, perSecond: 1_000_000);
        var batch = new ReadOnlySequence<byte>(Of([.. Enumerable.Range(1, 33).Select(i => Parent(span: $"{i:x16}"))]));

        var unanswered = Enumerable.Range(0, 2000).Select(_ => Request()).Where(IsTraced).ToList();

        Assert.InRange(unanswered.Count, 10, 1000);
        Assert.InRange(tracing.Budget.Refused, 2000 - unanswered.Count, 4000);
        Assert.True(IsTraced(Request() with { Client = new ClientInfo(2, "clients", new IPEndPoint(IPAddress.Parse("10.0.0.1"), 1)) }));
        unanswered.ForEach(request => request.EndTrace());
        Assert.True(IsTraced(Request()));

        bool IsTraced(RequestContext request) => produces ? tracing.Produce(batch, request) is not null : tracing.Fetch(request, partitions: 200) is not null;
    }

    [Fact]
    public void A_fetch_has_no_links_in_memory_before_it_is_answered()
    {
        var (tracing, partition) = (Tracing(1), new TopicIdPartition(Guid.NewGuid(), 0));
        RecordTraces.Read(RecordsOf(Of([.. Enumerable.Range(1, 33).Select(i => Parent(span: $"{i:x16}"))])), 33, out var sampled);
        tracing.Sampled.Add(partition, Offset.Zero, sampled!);

        var bytes = Allocations.Of(() => tracing.Fetch(Request(), partitions: 1)!.Delivered(0, "orders", partition, offset: 0, bytes: 1000, records: 33, group: null));

        Assert.InRange(bytes, 0, 3000);
    }

    [Fact]
    public void A_client_that_records_everything_gets_no_more_than_the_budget()
    {
        var tracing = Tracing(0, perSecond: 10);
        var batch = new ReadOnlySequence<byte>(Of(Parent()));
        Assert.Equal(5, Enumerable.Range(0, 100).Count(_ => tracing.Produce(batch, Request()) is not null));
        Assert.Equal(190, tracing.Budget.Refused);
    }

    [Fact]
    public void Request_that_is_not_traced_allocates_nothing()
    {
        var (never, request) = (Tracing(0), Request());
        // The first follows the client's decision at any rate. The second picks half of the requests by chance and has no budget to trace them.
        var (always, half) = (Tracing(1), Tracing(0.5, perSecond: 0));
        ReadOnlySequence<byte>[] plain = [new(Of("rubbish")), new(Of((string?)null)), InPieces(new(Of((string?)null)), 50), new(Of(CompressionType.Zstd, Parent())), new(new byte[20])];
        ReadOnlySequence<byte>[] notSampled = [new(Of([.. Enumerable.Repeat(Parent(sampled: false), 100)])), InPieces(new(Of(Parent(sampled: false))), 50)];
        var partition = new TopicIdPartition(Guid.NewGuid(), 0);
        never.Sampled.Add(partition, new Offset(10), [new SampledRecord(Offset.Zero, default)]);
        AskAll();
        Assert.Equal(0, Allocations.Of(() =>
        {
            for (var i = 0; i < 100; i++)
            {
                AskAll();
            }
        }));
        Assert.Null(request.Trace);

        void AskAll()
        {
            foreach (var batch in plain)
            {
                Require(never.Produce(batch, request) is null);
                Require(half.Produce(batch, request) is null);
            }

            foreach (var batch in notSampled)
            {
                Require(always.Produce(batch, request) is null);
            }

            Require(never.FetchOfSampled(request, 10, partition, Offset.Zero, new Offset(10)) is null);
            Require(never.FetchOfSampled(request, 10, partition with { Partition = 1 }, Offset.Zero, new Offset(20)) is null);
            Require(never.Fetch(request, 10) is null && never.Commit(request, "group") is null && !never.Wants(1));
        }

        static void Require(bool holds)
        {
            if (!holds)
            {
                Assert.Fail("it is traced");
            }
        }
    }

    private RequestTracing Tracing(double rate, int perSecond = 1000) => new(new TraceSettings { SampleRate = rate }, new SpanBudget(perSecond, _time), _time, seed: 1);

    private static RequestContext Request() => new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 1)), 12, "client", CancellationToken.None);
}
