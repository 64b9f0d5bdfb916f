using FlyMQ.Broker.Limits;
using FlyMQ.Partitions.Leader;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Registry.RecordChecks;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Json;
using static FlyMQ.TestKit.Clients.RecordsClient;

namespace FlyMQ.Registry.Tests;

/// <summary>The time and the memory that comparisons and checks of payloads take. Some tests measure the heap, so no other runs beside them.</summary>
[CollectionDefinition(DisableParallelization = true)]
[Collection(typeof(CheckWorkTests))]
public sealed class CheckWorkTests
{
    private readonly LocalRegistry _registry = new();
    private readonly CodecCache _keepsNothing = new(MemoryGuard.None, maxBytes: 0);

    [Fact]
    public void One_record_that_is_much_work_waits_for_a_place_too()
    {
        var id = _registry.Register(
            "t-value",
            SchemaFormat.Avro,
            "{'type':'record','name':'R','fields':[{'name':'a','type':{'type':'array','items':'null'}},"
                + "{'name':'b','type':{'type':'fixed','name':'F','size':100000}}]}"
        );
        // It has 4,194,304 items.
        var value = Framed(id, [0x80, 0x80, 0x80, 0x04, 0, .. new byte[100_000]]);
        var check = NewCheck();

        Assert.Equal(ErrorCode.RequestTimedOut, Check(check, value, mayBeHeavy: false));
        Assert.InRange(check.Steps, 2_000_000, 2_000_001);
        Assert.Equal(ErrorCode.None, Check(check, value, mayBeHeavy: true));
    }

    [Fact]
    public void A_request_that_waits_holds_nothing_of_its_last_batch()
    {
        var id = _registry.Register("t-value", SchemaFormat.Protobuf, "syntax = 'proto3'; message M {}");
        // Each of its unknown fields takes 2 bytes, and 16 while it is checked.
        var value = Framed(id, [0, .. Enumerable.Repeat<byte>(8, 1_000_000)]);
        TopicCheck[] waiting = [.. Enumerable.Range(0, 6).Select(_ => NewCheck())];
        var before = GC.GetTotalMemory(forceFullCollection: true);

        Assert.All(waiting, check => Assert.Equal(ErrorCode.None, Check(check, value, mayBeHeavy: false)));

        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 24 << 20);
        _keepsNothing.Of(_registry.Image, id, out var parsingSteps);
        Assert.NotEqual(0, parsingSteps);
        GC.KeepAlive(waiting);
    }

    [Fact]
    public void Requests_share_a_codec_that_is_too_large_to_be_kept()
    {
        var id = _registry.Register("t-value", SchemaFormat.Avro, "'int'");

        Assert.Same(_keepsNothing.Of(_registry.Image, id, out _), _keepsNothing.Of(_registry.Image, id, out _));
    }

    [Fact]
    public void A_comparison_of_two_small_schemas_holds_little_memory()
    {
        static Subschema Choice(string branch) =>
            (
                (JsonSchema)
                    ParsedSchema.Parse(
                        new(SchemaFormat.Json, $$"""{"anyOf":[{{string.Concat(Enumerable.Repeat(branch, 500))}}{}]}""")
                    )
            ).Root;
        var inclusion = new JsonInclusion(new((_, _) => null), Budget.ToCompare());
        var before = GC.GetTotalMemory(forceFullCollection: true);

        Assert.Null(inclusion.ProblemOf(Choice("""{"maximum":1},"""), Choice("{},"), SchemaPath.Root));

        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 12 << 20);
        GC.KeepAlive(inclusion);
    }

    private static ErrorCode Check(TopicCheck check, byte[] value, bool mayBeHeavy)
    {
        using var builder = new RecordBatchBuilder();
        System.Buffers.ReadOnlySequence<byte> batch = new(builder.Append(1, null, value).Build());
        RecordBatchValidator.ValidateFrame(batch, out var header);
        return SchemaRules.Check(batch, header, batch.Length, check, mayBeHeavy)?.Error ?? ErrorCode.None;
    }

    private TopicCheck NewCheck() =>
        new(
            "t",
            new(Keys: null, SubjectStrategy.TopicNameStrategy, ChecksPayloads: true),
            _registry.Metadata,
            _keepsNothing,
            hidesNames: false
        );
}
