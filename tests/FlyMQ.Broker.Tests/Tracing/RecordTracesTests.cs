using System.Buffers;
using System.Text;
using FlyMQ.Broker.Tracing;
using FlyMQ.Records;
using static FlyMQ.Broker.Tests.Tracing.TracedBatches;

namespace FlyMQ.Broker.Tests.Tracing;

public sealed class RecordTracesTests
{
    private const string OtherTrace = "0af7651916cd43dd8448eb211c80319c", OtherSpan = "b7ad6b7169203331";

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(7)]
    [InlineData(64)]
    [InlineData(100_000)]
    public void Records_are_read_however_their_bytes_lie(int pieces)
    {
        ClientTrace Peek(params string?[] parents) => RecordTraces.Peek(InPieces(RecordsOf(Of(parents)), pieces), parents.Length);

        Assert.Equal(ClientTrace.Sampled, Peek(Parent(), null));
        Assert.Equal(ClientTrace.Sampled, RecordTraces.Read(InPieces(RecordsOf(Of(Parent(), null)), pieces), 2, out var sampled));
        Assert.Equal([(0, Trace, Span)], Told(sampled));
        Assert.Equal(ClientTrace.NotSampled, Peek(Parent(sampled: false), null));
        Assert.Equal(ClientTrace.Sampled, Peek(null, Parent()));
        Assert.Equal(ClientTrace.Sampled, Peek(Parent(sampled: false), "rubbish", Parent()));
        Assert.Equal(ClientTrace.None, Peek(null, Parent(sampled: false)));
        Assert.Equal(ClientTrace.None, Peek("rubbish"));
    }

    [Theory, InlineData(10), InlineData(5000)]
    public void The_one_record_with_a_context_is_found_among_small_and_large_ones(int valueBytes)
    {
        using var builder = new RecordBatchBuilder();
        for (var i = 0; i < 50; i++)
        {
            builder.Append(i * 1000, i % 2 == 0 ? null : new byte[i], new byte[valueBytes], i == 47 ? [new RecordHeader("traceparent", Encoding.UTF8.GetBytes(Parent())), new RecordHeader("last", Array.Empty<byte>())] : []);
        }

        var records = InPieces(RecordsOf(builder.Build()), 16_000);
        Assert.Equal((ClientTrace.None, ClientTrace.Sampled), (RecordTraces.Peek(records, 47), RecordTraces.Peek(records, 50)));
        RecordTraces.Read(records, 50, out var sampled);
        Assert.Equal([(47, Trace, Span)], Told(sampled));
    }

    [Fact]
    public void Each_recorded_span_is_told_once_with_its_last_record()
    {
        var records = RecordsOf(Of(Parent(), Parent(), Parent(true, OtherTrace, OtherSpan), null, "rubbish", Parent(true, OtherTrace, OtherSpan), Parent(false, OtherTrace, "00000000000000aa")));
        RecordTraces.Read(records, 7, out var sampled);
        Assert.Equal([(1, Trace, Span), (5, OtherTrace, OtherSpan)], Told(sampled));
    }

    [Fact]
    public void The_number_of_links_is_bounded()
    {
        var records = RecordsOf(Of([.. Enumerable.Range(1, 100).Select(i => Parent(true, Trace, i.ToString("x16")))]));
        RecordTraces.Read(records, 100, out var sampled);
        Assert.Equal(1 + RecordTraces.MaxLinks, sampled!.Count);
    }

    [Theory]
    [InlineData(RecordTraces.MaxSteps - 2, 0, true)]
    [InlineData(RecordTraces.MaxSteps - 1, 0, false)]
    [InlineData(1, RecordTraces.MaxSteps - 3, true)]
    [InlineData(1, RecordTraces.MaxSteps - 2, false)]
    public void The_records_and_headers_that_are_looked_at_are_bounded(int recordsBefore, int headersOfEach, bool isFound)
    {
        using var builder = new RecordBatchBuilder();
        var headers = Enumerable.Repeat(new RecordHeader("", null), headersOfEach).ToArray();
        for (var i = 0; i < recordsBefore; i++)
        {
            builder.Append(0, null, new byte[1], headers);
        }

        var records = RecordsOf(builder.Append(0, null, new byte[1], new RecordHeader("traceparent", Encoding.ASCII.GetBytes(Parent()))).Build());
        Assert.Equal(isFound ? ClientTrace.Sampled : ClientTrace.None, RecordTraces.Peek(records, recordsBefore + 1));
    }

    [Fact]
    public void A_count_that_is_a_lie_ends_where_the_records_do()
    {
        var records = RecordsOf(Of(Parent(), Parent(true, OtherTrace, OtherSpan)));
        Assert.Equal(ClientTrace.Sampled, RecordTraces.Read(records, int.MaxValue, out var sampled));
        Assert.Equal(2, sampled!.Count);
        Assert.Equal(ClientTrace.None, RecordTraces.Read(records, -1, out _));
    }

    [Fact]
    public void Every_truncation_and_every_changed_byte_is_answered()
    {
        var whole = RecordsOf(Of(Parent(), Parent(true, OtherTrace, OtherSpan))).ToArray();
        for (var length = 0; length < whole.Length; length++)
        {
            var cut = new ReadOnlySequence<byte>(whole, 0, length);
            Assert.Equal(RecordTraces.Peek(cut, 2), RecordTraces.Read(cut, 2, out _));
        }

        for (var at = 0; at < whole.Length; at++)
        {
            foreach (var value in new byte[] { 0, 1, 0x7F, 0x80, 0xFF })
            {
                var changed = (byte[])whole.Clone();
                changed[at] = value;
                Assert.Equal(RecordTraces.Peek(new(changed), 2), RecordTraces.Read(InPieces(new(changed), 13), 2, out _));
            }
        }
    }

    [Fact]
    public void Bytes_that_are_no_records_are_answered()
    {
        var random = new Random(20_260_727);
        for (var round = 0; round < 20_000; round++)
        {
            var bytes = new byte[random.Next(200)];
            random.NextBytes(bytes);
            Assert.Equal(ClientTrace.None, RecordTraces.Peek(new(bytes), random.Next()));
            Assert.Equal(ClientTrace.None, RecordTraces.Read(new(bytes), random.Next(), out _));
        }
    }

    private static IEnumerable<(long, string, string)> Told(List<SampledRecord>? sampled) => sampled!.Select(r => (r.Offset.Value, r.Context.TraceId.ToString(), r.Context.SpanId.ToString()));
}
