using System.Text;

namespace FlyMQ.Schemas.Tests;

/// <summary><c>$dynamicRef</c> and <c>$recursiveRef</c> mean the outermost schema with their anchor on the way to them.</summary>
public sealed class DynamicReferenceTests
{
    private const string Draft = "'$schema':'https://json-schema.org/draft/2020-12/schema'",
        List = "'list':{'$id':'list','items':{'$dynamicRef':'#item'},'$defs':{'any':{'$dynamicAnchor':'item'}}}";

    private const string Lists = $$$"""
        {{{{Draft}}},'properties':{'n':{'$ref':'numbers'},'s':{'$ref':'strings'},'any':{'$ref':'list'}},'$defs':{ {{{List}}},
         'numbers':{'$id':'numbers','$ref':'list','$defs':{'i':{'$dynamicAnchor':'item','type':'number'} } },
         'strings':{'$id':'strings','$ref':'list','$defs':{'i':{'$dynamicAnchor':'item','type':'string'} } } } }
        """;

    [Theory]
    [InlineData("{'n':[1],'s':['a'],'any':[1,'a']}", null)]
    [InlineData("{'n':['a']}", "at /n/0: \"a\" is no number")]
    [InlineData("{'s':[1]}", "at /s/0: 1 is no string")]
    public void One_list_has_other_items_for_each_schema_that_refers_to_it(string value, string? problem) =>
        Assert.Equal(problem, ProblemOf(Lists, value));

    [Fact]
    public void A_reference_to_a_plain_anchor_stays_where_it_is() =>
        Assert.Null(ProblemOf(Lists.Replace("'any':{'$dynamicAnchor'", "'any':{'$anchor'"), "{'n':['a']}"));

    [Theory]
    [InlineData("true", "at /child: the required property 'id' is missing")]
    [InlineData("false", null)]
    public void A_tree_is_extended_on_every_level(string isAnchor, string? problem) =>
        Assert.Equal(
            problem,
            ProblemOf(
                "{'$schema':'https://json-schema.org/draft/2019-09/schema','$recursiveAnchor':true,'$ref':'tree','required':['id'],"
                    + $"'$defs':{{'t':{{'$id':'tree','$recursiveAnchor':{isAnchor},"
                    + "'properties':{'child':{'$recursiveRef':'#'}}}}}",
                "{'id':1,'child':{}}"
            )
        );

    [Fact]
    public void A_comparison_sees_the_items()
    {
        static ParsedSchema ListOf(string type) =>
            Some.Parse(
                SchemaFormat.Json,
                $"{{{Draft},'$ref':'list','$defs':{{{List},'i':{{'$dynamicAnchor':'item','type':'{type}'}}}}}}"
            );

        Assert.Equal("", Some.Problems(ListOf("number"), ListOf("integer")));
        Assert.StartsWith("TYPE_", Some.Problems(ListOf("string"), ListOf("integer")), StringComparison.Ordinal);
    }

    private static string? ProblemOf(string schema, string value) =>
        Codecs.Of(Some.Parse(SchemaFormat.Json, schema)).ProblemOf(Encoding.UTF8.GetBytes(Some.Quoted(value)));
}
