namespace FlyMQ.Schemas.Tests;

public sealed class JsonSchemaTests
{
    private const string Closed = "'additionalProperties':false",
        Modern = "'$schema':'https://json-schema.org/draft/2020-12/schema'";

    private static ParsedSchema Json(string text, params (string, string)[] references) =>
        Some.Parse(SchemaFormat.Json, text, references);

    [Fact]
    public void It_prints_without_spaces_and_sorts_keys_only_to_normalise()
    {
        var schema = Json(
            "\uFEFF{ 'type': 'object', 'properties': { 'b': { 'maximum': 1e3 }, 'a': { 'title': '\\u00e9😀<' } } }"
        );

        Assert.Equal(
            Some.Quoted("{'type':'object','properties':{'b':{'maximum':1e3},'a':{'title':'é😀<'}}}"),
            schema.Print(normalize: false)
        );
        Assert.Equal(
            Some.Quoted("{'properties':{'a':{'title':'é😀<'},'b':{'maximum':1e3}},'type':'object'}"),
            schema.Print(normalize: true)
        );
    }

    [Theory]
    [InlineData("null", "null is no schema")]
    [InlineData("[]", "accepted: an object, true or false")]
    [InlineData("{'type':'text'}", "\"type\" is")]
    [InlineData("{'properties':{'a':5}}", "'a' of \"properties\"")]
    [InlineData("{'required':'a'}", "a list of names")]
    [InlineData("{'minLength':-1}", "\"minLength\" is")]
    [InlineData("{'multipleOf':0}", "a number above 0")]
    [InlineData("{'oneOf':{}}", "a list of schemas")]
    [InlineData("{'$ref':'#/definitions/a'}", "points to nothing")]
    [InlineData("{'$ref':'https://example.org/a.json'}", "fetches nothing")]
    [InlineData("{'$ref':'file:///a.json'}", "fetches nothing")]
    public void A_wrong_schema_is_refused_with_its_fault(string text, string fault) =>
        Assert.Contains(fault, Some.Refusal(SchemaFormat.Json, text), StringComparison.Ordinal);

    [Fact]
    public void A_fault_in_a_definition_that_nothing_uses_is_a_flaw() =>
        Assert.Contains("\"type\" is", Json("{'definitions':{'a':{'type':'text'}}}").Flaw, StringComparison.Ordinal);

    [Theory]
    [InlineData("{'type':'number'}", "{'type':'integer'}", "")]
    [InlineData("{'type':'integer'}", "{'type':'number'}", "TYPE_CHANGED /")]
    [InlineData("{'type':'string'}", "{}", "TYPE_CHANGED /")]
    [InlineData("{'type':'string'}", "{'enum':['a']}", "")]
    [InlineData("{'type':'string','format':'email','title':'x'}", "{'type':'string'}", "")]
    [InlineData("{'enum':[1.0,2]}", "{'const':1}", "")]
    [InlineData("{'enum':['a']}", "{'enum':['a','b']}", "ENUM_ARRAY_NARROWED /")]
    [InlineData("{'enum':['a']}", "{'type':'string'}", "ENUM_ADDED /")]
    [InlineData("{'maxLength':5}", "{'maxLength':4}", "")]
    [InlineData("{'maxLength':5}", "{'maxLength':6}", "BOUND_NARROWED /")]
    [InlineData("{'maxLength':5}", "{'type':'integer'}", "")]
    [InlineData("{'maximum':9223372036854775806}", "{'maximum':9223372036854775807}", "BOUND_NARROWED /")]
    [InlineData("{'minimum':0}", "{'exclusiveMinimum':0}", "")]
    [InlineData("{'minimum':0,'exclusiveMinimum':true}", "{'minimum':0}", "BOUND_NARROWED /")]
    [InlineData("{'multipleOf':0.1}", "{'multipleOf':0.3}", "")]
    [InlineData("{'multipleOf':4}", "{'multipleOf':2}", "MULTIPLE_OF_CHANGED /")]
    [InlineData("{'pattern':'a'}", "{'pattern':'b'}", "PATTERN_CHANGED /")]
    [InlineData("{'items':{'type':'string'}}", "{'items':[{'type':'string'}],'additionalItems':false}", "")]
    [InlineData(
        "{" + Modern + ",'prefixItems':[{'type':'string'}]}",
        "{'items':{'type':'integer'}}",
        "TYPE_CHANGED /0"
    )]
    [InlineData("{'uniqueItems':true}", "{}", "UNIQUE_ITEMS_ADDED /")]
    [InlineData("{'oneOf':[{'type':'null'},{'type':'string'}]}", "{'type':['string','null']}", "")]
    [InlineData("{'type':['string','null']}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", "")]
    [InlineData("{'oneOf':[{'type':'null'}]}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", "SUM_TYPE_NARROWED /")]
    [InlineData(
        "{'oneOf':[{'type':'null'},{'type':'string','maxLength':1}]}",
        "{'oneOf':[{'type':'null'},{'type':'string'}]}",
        "BOUND_NARROWED /"
    )]
    [InlineData(
        "{'oneOf':[{'minLength':1},{'maxLength':3}]}",
        "{'anyOf':[{'minLength':1},{'maxLength':3}]}",
        "COMBINED_TYPE_CHANGED /"
    )]
    [InlineData("{'allOf':[{'minLength':1}]}", "{'allOf':[{'maxLength':3},{'minLength':1}]}", "")]
    [InlineData("{'allOf':[{'maxLength':3},{'minLength':1}]}", "{'allOf':[{'minLength':1}]}", "BOUND_NARROWED /")]
    [InlineData("{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", "")]
    [InlineData("{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", "NOT_TYPE_EXTENDED /")]
    [InlineData("{'if':{'minimum':1},'then':{'maximum':5}}", "{'if':{'minimum':1},'then':{'maximum':4}}", "")]
    [InlineData(
        "{'if':{'minimum':1},'then':{'maximum':5}}",
        "{'if':{'minimum':2},'then':{'maximum':5}}",
        "CONDITION_CHANGED /"
    )]
    [InlineData(
        "{'dependencies':{'a':['b','c']}}",
        "{'dependencies':{'a':['b']}}",
        "REQUIRED_ATTRIBUTE_ADDED /dependencies/a/c"
    )]
    public void A_reader_may_only_loosen(string reader, string writer, string problem) =>
        Assert.Equal(problem, Some.Problems(Json(reader), Json(writer)));

    [Theory]
    [InlineData("{'properties':{'a':{'type':'string'}}}", "{}", "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL /a", "")]
    [InlineData("{'properties':{'a':{'description':'x'}}}", "{}", "", "")]
    [InlineData("{}", "{'properties':{'a':{'type':'string'}}}", "", "")]
    [InlineData("{'properties':{'a':{'type':'string'}}," + Closed + "}", "{" + Closed + "}", "", "")]
    [InlineData(
        "{" + Closed + "}",
        "{'properties':{'a':{'type':'string'}}," + Closed + "}",
        "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL /a",
        ""
    )]
    [InlineData("{" + Closed + "}", "{}", "ADDITIONAL_PROPERTIES_REMOVED /", "ADDITIONAL_PROPERTIES_REMOVED /")]
    [InlineData(
        "{'properties':{'a':{'type':'integer'}}}",
        "{'properties':{'a':{'type':'string'}}}",
        "TYPE_CHANGED /a",
        "TYPE_CHANGED /a"
    )]
    [InlineData(
        "{'properties':{'a':{}},'required':['a']}",
        "{" + Closed + "}",
        "REQUIRED_ATTRIBUTE_ADDED /a",
        "REQUIRED_ATTRIBUTE_ADDED /a"
    )]
    [InlineData("{'properties':{'a':{'default':1}},'required':['a']}", "{" + Closed + "}", "", "")]
    [InlineData("{'properties':{'x1':{'type':'string'}}}", "{'patternProperties':{'^x':{'type':'string'}}}", "", "")]
    [InlineData(
        "{'properties':{'y1':{'type':'string'}}}",
        "{'patternProperties':{'^x':{'type':'string'}}}",
        "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL /y1",
        ""
    )]
    [InlineData(
        "{" + Modern + ",'properties':{'a':{'type':'string'}},'unevaluatedProperties':false}",
        "{" + Closed + "}",
        "",
        ""
    )]
    public void Properties_come_and_go_by_whether_the_object_is_open(
        string reader,
        string writer,
        string strict,
        string lenient
    )
    {
        Assert.Equal(strict, Some.Problems(Json(reader), Json(writer)));
        Assert.Equal(lenient, Some.Problems(Json(reader), Json(writer), Some.Strict with { IsLenient = true }));
    }

    [Theory]
    [InlineData("{'properties':{'a':{'$ref':'#/definitions/a~1b'}},'definitions':{'a/b':TARGET}}")]
    [InlineData(
        "{" + Modern + ",'properties':{'a':{'$ref':'#here'}},'$defs':{'x':{'$anchor':'here','allOf':[TARGET]}}}"
    )]
    [InlineData(
        "{'$id':'https://example.org/a/root.json','properties':{'a':{'$ref':'inner.json'}},'definitions':{'x':{'$id':'inner.json','allOf':[TARGET]}}}"
    )]
    [InlineData("{'properties':{'next':{'$ref':'#'},'a':{'$ref':'other.json#/definitions/x'}}}")]
    [InlineData("{'$id':'https://example.org/a/root.json','properties':{'a':{'$ref':'./other.json#/definitions/x'}}}")]
    public void References_are_followed(string text)
    {
        ParsedSchema With(string target) =>
            Json(
                text.Replace("TARGET", target, StringComparison.Ordinal),
                ("other.json", $"{{'definitions':{{'x':{target}}}}}")
            );
        var (narrow, wide) = (With("{'type':'integer'}"), With("{'type':'number'}"));

        Assert.Equal("", Some.Problems(wide, narrow));
        Assert.Equal("TYPE_CHANGED /a", Some.Problems(narrow, wide));
    }

    [Theory]
    [InlineData("'anyOf':[{'properties':{'a':{'type':'integer'}}},true]", "UNEVALUATED_NARROWED /")]
    [InlineData("'anyOf':[true],'dependentSchemas':{'b':{'properties':{'a':true}}}", "UNEVALUATED_NARROWED /")]
    [InlineData("'anyOf':[{'properties':{'a':{'type':'number'}}},true]", "")]
    [InlineData("'anyOf':[true,{'properties':{'b':true}},{'properties':{'a':true}}]", "")]
    [InlineData("'anyOf':[true],'allOf':[{'properties':{'a':true}}]", "")]
    public void A_property_has_to_be_evaluated_for_the_same_values(string reader, string problem)
    {
        static ParsedSchema Closing(string keywords) => Json($"{{{Modern},{keywords},'unevaluatedProperties':false}}");
        var writer = Closing("'anyOf':[{'properties':{'a':{'type':'number'}}},true]");

        Assert.Equal(problem, Some.Problems(Closing(reader), writer));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData(Modern + ",", "BOUND_NARROWED /")]
    public void Only_later_drafts_heed_what_stands_beside_a_ref(string draft, string problem) =>
        Assert.Equal(
            problem,
            Some.Problems(
                Json($"{{{draft}'$ref':'#/definitions/a','maxLength':1,'definitions':{{'a':{{}}}}}}"),
                Json("{}")
            )
        );
}
