using FlyMQ.Schemas.Protobuf;
using FlyMQ.TestKit.SchemaSamples;

namespace FlyMQ.Schemas.Tests;

public sealed class GuardTests
{
    public static TheoryData<string> Hard => [.. HardSchemas.All.Keys];

    [Theory]
    [MemberData(nameof(Hard))]
    public void A_hard_schema_is_refused_or_handled_within_a_bound_of_memory(string name)
    {
        var (type, make, refusal) = HardSchemas.All[name];
        var text = make();
        var before = GC.GetAllocatedBytesForCurrentThread();
        ParsedSchema? schema = null;

        var error = Record.Exception(() => schema = Some.Exactly(SchemaFormats.Parse(type)!.Value, text));

        // Garbage counts too, so this also bounds the time.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 256 << 20);
        if (refusal is not null)
        {
            Assert.Contains(refusal, Assert.IsType<SchemaException>(error).Message, StringComparison.Ordinal);
            return;
        }

        Assert.Null(error);
        var again = Some.Exactly(schema!.Format, schema.Print(normalize: false));
        // A comparison may be past its budget, but it does not find a schema unlike itself.
        var compared = Record.Exception(() => Assert.Empty(schema.ProblemsReading(again, new((_, _) => null))));
        Assert.True(compared is null or SchemaException { IsTooLarge: true }, $"{compared}");
    }

    [Theory]
    [InlineData(17, 1, "16 levels of references")]
    [InlineData(1, 101, "more than 100 others")]
    [InlineData(16, 6, null)]
    public void References_have_bounds_and_shared_ones_count_once(int levels, int width, string? refusal)
    {
        // Each file imports all files of the level below, in public.
        (string Name, SchemaSource Source)[] below = [];
        SchemaSource File() =>
            Some.Source(
                SchemaFormat.Protobuf,
                $"syntax = 'proto3'; {string.Concat(below.Select(file => $"import public '{file.Name}';"))}",
                below
            );
        for (var level = 0; level < levels; level++)
        {
            below = [.. Enumerable.Range(0, width).Select(i => ($"{level}-{i}.proto", File()))];
        }

        var error = Record.Exception(() => ParsedSchema.Parse(File()));

        Assert.Equal(refusal is null, error is null);
        Assert.Contains(refusal ?? "", error?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void Public_imports_in_a_circle_are_read_once()
    {
        var inner = Some.Source(SchemaFormat.Protobuf, "import public 'a.proto'; message B { optional A a = 1; }");
        var outer = Some.Source(
            SchemaFormat.Protobuf,
            "import public 'b.proto'; message A { optional B b = 1; }",
            ("b.proto", inner)
        );

        var schema = ParsedSchema.Parse(
            Some.Source(SchemaFormat.Protobuf, "import 'a.proto'; message M { optional B b = 1; }", ("a.proto", outer))
        );

        Assert.Contains("optional B b = 1;", schema.Print(normalize: false), StringComparison.Ordinal);
    }

    [Fact]
    public void A_comparison_of_many_branches_ends_at_its_budget()
    {
        static ParsedSchema Choice(IEnumerable<int> values) =>
            Some.Parse(
                SchemaFormat.Json,
                $"{{'anyOf':[{string.Join(',', values.Select(value => $"{{'const':{value}}}"))}]}}"
            );

        var error = Assert.Throws<SchemaException>(() =>
            Some.Problems(Choice(Enumerable.Range(0, 5000).Reverse()), Choice(Enumerable.Range(0, 5000)))
        );

        Assert.Equal("The schemas are too complex to be compared.", error.Message);
    }

    [Fact]
    [Trait("long", "schemas")]
    public void A_comparison_pays_for_the_values_that_it_steps_over()
    {
        var branches = string.Concat(Enumerable.Repeat("{'type':'integer','enum':[null]},", 9000));
        var reader = $"{{'anyOf':[{branches}{{}}]}}";
        var writer = $"{{'enum':[{string.Join(',', Enumerable.Range(0, 20_000))},null]}}";

        var error = Assert.Throws<SchemaException>(() =>
            Some.Problems(Some.Parse(SchemaFormat.Json, reader), Some.Parse(SchemaFormat.Json, writer))
        );

        Assert.Equal("The schemas are too complex to be compared.", error.Message);
    }

    /// <summary>Whatever is accepted prints as a text that means the same, so a stored schema can always be read again.</summary>
    [Theory]
    [Trait("scaled", "schemas")]
    [InlineData("AVRO", false)]
    [InlineData("JSON", false)]
    [InlineData("PROTOBUF", false)]
    [InlineData("PROTOBUF", true)]
    public void A_changed_schema_is_refused_or_prints_as_itself(string type, bool asDescriptor)
    {
        var format = SchemaFormats.Parse(type)!.Value;
        var samples = SchemaMutations.Samples[type].Select(sample => Some.Exactly(format, sample)).ToList();
        var (seeds, accepted, options) = (TestSize.Of(500, 100_000), 0, new ComparisonOptions((_, _) => null));
        for (var seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            var text = asDescriptor
                ? SchemaMutations.OfBase64(((ProtobufSchema)samples[seed % samples.Count]).Serialize(), random)
                : SchemaMutations.Of(type, random);
            ParsedSchema? schema = null;
            var error = Record.Exception(() => Check(schema = Some.Exactly(format, text)));
            Assert.True(error is null || (error is SchemaException && schema is null), $"Seed {seed}: {error}\n{text}");
            accepted += schema is null ? 0 : 1;
        }

        Assert.InRange(accepted, seeds / 20, seeds - (seeds / 20));

        void Check(ParsedSchema schema)
        {
            foreach (var normalize in (bool[])[false, true])
            {
                var printed = schema.Print(normalize);
                var again = Some.Exactly(format, printed);
                Assert.Equal(printed, again.Print(normalize));
                Assert.Equal(schema.Print(normalize: true), again.Print(normalize: true));
                Assert.Empty(again.ProblemsReading(schema, options));
            }

            _ = schema
                .ProblemsReading(samples[0], options)
                .Concat(samples[0].ProblemsReading(schema, options))
                .Select(problem => $"{problem}")
                .ToList();
            if (schema is ProtobufSchema protobuf)
            {
                Assert.Empty(Some.Exactly(format, protobuf.Serialize()).ProblemsReading(schema, options));
            }
        }
    }
}
