using System.Text.Json;
using Json.Schema;
using Validator = Json.Schema.JsonSchema;

namespace FlyMQ.Schemas.Tests;

/// <summary>
/// JsonSchema.Net finds values that one schema allows, and checks them with another that is judged compatible. No schema
/// has a default or a oneOf whose branches overlap, because those promise nothing.
/// </summary>
public sealed class JsonPromiseTests
{
    private static readonly string[] Scalars =
    [
        "null",
        "true",
        "0",
        "1",
        "2",
        "3",
        "4",
        "1.5",
        "''",
        "'a'",
        "'ab'",
        "'abc'",
    ];

    internal static readonly JsonElement[] Values =
    [
        .. Scalars
            .Concat([
                "[]",
                "{}",
                "[1,1]",
                "[1,'a']",
                "['a',2,null]",
                "[[1]]",
                "{'a':1,'b':'a'}",
                "{'a':{'a':1},'b':[1]}",
                "{'b':2,'x1':'ab'}",
                "{'a':'a','b':1}",
                "{'a':2,'b':2}",
                "{'a':1,'b':1,'x1':1}",
            ])
            .Concat(
                Scalars.SelectMany(value =>
                    new[] { $"[{value}]", $"{{'a':{value}}}", $"{{'b':{value}}}", $"{{'x1':{value}}}" }
                )
            )
            .Select(value => JsonElement.Parse(Some.Quoted(value))),
    ];

    [Fact]
    [Trait("scaled", "schemas")]
    public void A_compatible_reader_accepts_all_that_the_writer_allows() => RequirePromise(RootOf);

    [Fact]
    [Trait("scaled", "schemas")]
    public void A_compatible_reader_evaluates_all_that_the_writer_does() => RequirePromise(UnevaluatedOf);

    /// <summary>A schema whose branches and conditions decide which properties or items it allows.</summary>
    internal static string UnevaluatedOf(Choices choices)
    {
        var isOfItems = choices.Next("items", 4) == 0;
        var rest = isOfItems ? "'unevaluatedItems'" : "'unevaluatedProperties'";
        return $"{{'$schema':'https://json-schema.org/draft/2020-12/schema',{Applying("s", depth: 0)},{rest}:false}}";

        string Applying(string place, int depth)
        {
            string Inner(string name) => $"{{{Applying($"{place}/{name}", depth + 1)}}}";
            var type = choices.OneOf($"{place} type", "true", "{'type':'integer'}", "{'type':'string'}");
            var name = choices.OneOf($"{place} name", "a", "b");
            var listed = isOfItems
                ? choices.OneOf(
                    $"{place} list",
                    $"'prefixItems':[{type}]",
                    $"'prefixItems':[true,{type}]",
                    $"'contains':{type}"
                )
                : $"'properties':{{'{name}':{type}}}";
            return choices.Next(
                $"{place} keyword",
                depth == 0 ? 4
                    : depth == 1 ? 14
                    : 1
            ) switch
            {
                _ when depth == 2 => listed,
                0 or 1 => $"'anyOf':[{Inner("any1")},{Inner("any2")}]",
                2 => $"'if':{Inner("if")},'then':{Inner("then")},'else':{Inner("else")}",
                3 => $"'allOf':[{Inner("all")}],'dependentSchemas':{{'{name}':{Inner("d")}}}",
                4 => $"'not':{{'not':{Inner("not")}}}",
                5 => $"'allOf':[{Inner("all")}],{rest}:{type}",
                _ => listed,
            };
        }
    }

    private static void RequirePromise(Func<Choices, string> make)
    {
        var checkedValues = 0;
        foreach (
            var (reader, writer, seed) in Choices.CompatiblePairs(SchemaFormat.Json, TestSize.Of(300, 30_000), make)
        )
        {
            var (reading, writing) = (ValidatorOf(reader), ValidatorOf(writer));
            foreach (var value in Values.Where(value => writing.Evaluate(value).IsValid))
            {
                Assert.True(reading.Evaluate(value).IsValid, $"Seed {seed}: {value}\nreader {reader}\nwriter {writer}");
                checkedValues++;
            }
        }

        Assert.InRange(checkedValues, 1000, int.MaxValue);
    }

    internal static Validator ValidatorOf(string text) =>
        Validator.FromText(text, new BuildOptions { SchemaRegistry = new SchemaRegistry() });

    internal static string RootOf(Choices choices) =>
        $"{{'$schema':'https://json-schema.org/draft/2020-12/schema','allOf':[{SchemaOf(choices, "s", depth: 0)}]}}";

    private static string SchemaOf(Choices choices, string place, int depth)
    {
        string Inner(string name) => SchemaOf(choices, $"{place}/{name}", depth + 1);
        string Part(string name) => choices.Next($"recursion {place}/{name}", 8) == 0 ? "{'$ref':'#'}" : Inner(name);
        string Number(string name) => $"'{name}':{choices.Next($"{place} {name}", 3) + 1}";
        var keywords = Enumerable
            .Range(0, depth == 0 ? 3 : 2)
            .Select(i => choices.Next($"{place} keyword {i}", depth > 1 ? 12 : 27))
            .Distinct()
            .Select(keyword =>
                keyword switch
                {
                    0 or 1 => keyword == 0
                        ? $"'type':{choices.OneOf($"{place} type", "'integer'", "'number'", "'string'", "['string','null']", "'object'", "'array'")}"
                        : "'title':'t'",
                    2 => $"'enum':{choices.OneOf($"{place} enum", "[1]", "[1,'a']", "[1,'a',null]", "[null]")}",
                    3 => Number("minimum"),
                    4 => Number("exclusiveMaximum"),
                    5 => Number("maximum"),
                    6 => Number("multipleOf"),
                    7 => Number("maxLength"),
                    8 => Number("minItems"),
                    9 => $"'required':{choices.OneOf($"{place} required", "[]", "['a']", "['a','b']")}",
                    10 => $"'uniqueItems':{choices.OneOf($"{place} unique", "true", "false")}",
                    11 => Number("maxProperties"),
                    12 or 13 => keyword == 12
                        ? $"'properties':{{'{choices.OneOf($"{place} name", "a", "b", "x1")}':{Part("p")}}}"
                        : "'description':'d'",
                    14 =>
                        $"'additionalProperties':{(choices.Next($"{place} closed", 2) == 0 ? "false" : Part("more"))}",
                    15 => $"'patternProperties':{{'{choices.OneOf($"{place} pattern", "^x", "^[ab]")}':{Part("x")}}}",
                    16 => $"'items':{Part("i")}",
                    17 => $"'prefixItems':[{Part("0")}]",
                    18 =>
                        $"'contains':{Part("c")}{choices.OneOf($"{place} count", "", ",'maxContains':1", ",'minContains':2", ",'minContains':0")}",
                    19 => $"'anyOf':[{Inner("any1")},{Inner("any2")}]",
                    20 => $"'allOf':[{Inner("all1")},{Inner("all2")}]",
                    21 =>
                        $"'oneOf':[{{'type':'string','allOf':[{Inner("one1")}]}},{{'type':'object','allOf':[{Inner("one2")}]}}]",
                    22 => $"'not':{Inner("not")}",
                    23 => $"'if':{Inner("if")},'then':{Inner("then")},'else':{Inner("else")}",
                    24 => $"'dependentSchemas':{{'a':{Inner("d")}}}",
                    25 => "'unevaluatedProperties':false",
                    _ => $"'propertyNames':{{{Number("maxLength")}}}",
                }
            );
        return $"{{{string.Join(',', keywords)}}}";
    }
}
