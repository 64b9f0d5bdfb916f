using System.Text;
using static FlyMQ.Schemas.Tests.Codecs;

namespace FlyMQ.Schemas.Tests;

public sealed class JsonValueTests
{
    private const string Modern = "'$schema':'https://json-schema.org/draft/2020-12/schema'";

    [Fact]
    [Trait("scaled", "schemas")]
    public void Our_check_agrees_with_that_of_another_library()
    {
        var (passed, refused) = (0, 0);
        for (var seed = 0; seed < TestSize.Of(150, 20_000); seed++)
        {
            var text = Some.Quoted(
                seed % 3 == 0 ? JsonPromiseTests.UnevaluatedOf(new(seed, 0)) : JsonPromiseTests.RootOf(new(seed, 0))
            );
            var (theirs, ours) = (JsonPromiseTests.ValidatorOf(text), Of(SchemaFormat.Json, text));
            foreach (var value in JsonPromiseTests.Values)
            {
                var problem = ours.ProblemOf(Encoding.UTF8.GetBytes(value.GetRawText()));

                Assert.True(
                    theirs.Evaluate(value).IsValid == problem is null,
                    $"Seed {seed}: {value} {problem}\n{text}"
                );
                (problem is null ? ref passed : ref refused)++;
            }
        }

        Assert.InRange(Math.Min(passed, refused), 1000, int.MaxValue);
    }

    [Theory]
    [InlineData("{'properties':{'a':{'items':{'type':'integer'}}}}", "{'a':[1.0,1.5]}", "at /a/1: 1.5 is no integer")]
    [InlineData("{'required':['a','b']}", "{'a':1}", "at /: the required property 'b' is missing")]
    [InlineData("{'additionalProperties':false}", "{'a':1}", "at /a: 1 is not allowed")]
    [InlineData("{'maxLength':1}", "'😀'", null)]
    [InlineData(
        "{'maximum':9007199254740992}",
        "9007199254740993",
        "at /: 9007199254740993 is past maximum 9007199254740992"
    )]
    [InlineData("{'minimum':1,'exclusiveMinimum':true}", "1", "at /: 1 is past exclusiveMinimum 1")]
    [InlineData("{'multipleOf':0.01}", "19.99", null)]
    [InlineData("{'multipleOf':2}", "1e40", null)]
    [InlineData("{'enum':[{'a':[1.0],'b':'x'}]}", "{'b':'\\u0078','a':[1]}", null)]
    [InlineData("{'uniqueItems':true}", "[1,1.0]", "at /1: 1.0 is not unique")]
    [InlineData("{'oneOf':[{'type':'integer'},{'minimum':0}]}", "1", "at /: 1 fits 2 branches of oneOf")]
    [InlineData("{'pattern':'^a'}", "'b'", "at /: \"b\" lacks the pattern '^a'")]
    [InlineData("{'not':{'pattern':'\\\\p{L}'}}", "'b'", "at /: the broker cannot match the pattern '\\p{L}'")]
    [InlineData("{" + Modern + ",'contains':{'const':1},'unevaluatedItems':false}", "[1,2]", "at /1: 2 is not allowed")]
    public void A_refusal_names_the_place_and_the_keyword(string schema, string json, string? refusal) =>
        Assert.Equal(
            refusal,
            Of(Some.Parse(SchemaFormat.Json, schema)).ProblemOf(Encoding.UTF8.GetBytes(Some.Quoted(json)))
        );

    [Fact]
    public void A_value_that_does_not_fit_is_still_decoded_and_is_not_encoded()
    {
        var codec = Of(Some.Parse(SchemaFormat.Json, "{'required':['id']}"));

        Assert.Equal(
            """{"a":["é😀\n",1.50]}""",
            codec.Decode("""{ "a": ["\u00e9\ud83d\ude00\n", 1.50] }"""u8.ToArray())
        );
        Assert.Equal("""{"id":1}"""u8, codec.Encode("""{ "id": 1 }"""));
        Assert.Equal("at /: the required property 'id' is missing", RefusalOf(() => codec.Encode("{}")));
        Assert.StartsWith("at /: it is no JSON", RefusalOf(() => codec.Decode("\"\\ud800\""u8.ToArray())));
    }
}
