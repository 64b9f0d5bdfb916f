namespace FlyMQ.Schemas.Tests;

public sealed class AvroTests
{
    private static ParsedSchema Avro(string text, params (string, string)[] references) =>
        Some.Parse(SchemaFormat.Avro, text, references);

    private static string Record(string fields) => $"{{'type':'record','name':'R','fields':[{fields}]}}";

    [Theory]
    [InlineData("{ 'type' : 'string' }", "'string'")]
    [InlineData("{'logicalType':'date','type':'int'}", "{'type':'int','logicalType':'date'}")]
    [InlineData(
        "/* a comment */ {'x':1.50,'aliases':['a.b.Old','c.Older'],'fields':[{'p':true,'aliases':['g'],'order':'ignore','default':'2020-01-01T00:00:00Z','doc':'é\\n','type':'string','name':'f'}],'doc':'d','name':'a.b.R','type':'record'}",
        "{'type':'record','name':'R','namespace':'a.b','doc':'d','fields':[{'name':'f','type':'string','doc':'é\\n','default':'2020-01-01T00:00:00Z','order':'ignore','aliases':['g'],'p':true}],'x':1.50,'aliases':['Old','c.Older']}"
    )]
    [InlineData(
        "{'type':'record','name':'R','namespace':'a','fields':[{'name':'e','type':{'type':'enum','name':'a.E','default':'X','symbols':['X']}},{'name':'f','type':{'size':2,'type':'fixed','name':'F','namespace':''}},{'name':'g','type':['null','a.E','F',{'type':'a.R'}]}]}",
        "{'type':'record','name':'R','namespace':'a','fields':[{'name':'e','type':{'type':'enum','name':'E','symbols':['X'],'default':'X'}},{'name':'f','type':{'type':'fixed','name':'F','namespace':'','size':2}},{'name':'g','type':['null','E','F','R']}]}"
    )]
    public void It_prints_without_spaces_and_with_the_keys_of_Java(string text, string printed) =>
        Assert.Equal(Some.Quoted(printed), Avro(text).Print(normalize: false));

    [Theory]
    [InlineData(
        "{'type':'error','name':'a.R','doc':'','aliases':['Z','b.A','B'],'n':0,'m':{'b':2,'a':1},'fields':[{'name':'z','type':['null','a.R']}]}",
        "{'type':'record','name':'R','namespace':'a','fields':[{'name':'z','type':['null','R']}],'m':{'a':1,'b':2},'n':0,'aliases':['B','Z','b.A']}"
    )]
    [InlineData(
        "{'type':'bytes','scale':2,'connect.name':'D','precision':4,'logicalType':'decimal'}",
        "{'type':'bytes','logicalType':'decimal','precision':4,'scale':2,'connect.name':'D'}"
    )]
    public void The_normal_form_is_that_of_Java(string text, string normal) =>
        Assert.Equal(Some.Quoted(normal), Avro(text).Print(normalize: true));

    [Theory]
    [InlineData("'double'", "1", "1.0")]
    [InlineData("'double'", "'2.50'", "2.5")]
    [InlineData("'float'", "0.1", "0.1")]
    [InlineData("'float'", "'NaN'", "'NaN'")]
    [InlineData("['double','null']", "12000000", "1.2E7")]
    [InlineData("{'type':'map','values':'double'}", "{'b':-0.0001,'a':0}", "{'a':0.0,'b':-1.0E-4}")]
    [InlineData("['long','double']", "1", "1")]
    public void A_default_has_one_normal_spelling(string type, string written, string normal) =>
        Assert.Equal(
            Some.Quoted(Record($"{{'name':'a','type':{type},'default':{normal}}}")),
            Avro(Record($"{{'name':'a','type':{type},'default':{written}}}")).Print(normalize: true)
        );

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("{", "no JSON")]
    [InlineData("{'type':'int','type':'long'}", "no JSON")]
    [InlineData("{'type':'int','doc':'\\ud800'}", "no JSON")]
    [InlineData("5", "is no type")]
    [InlineData("'Order'", "'Order' is not defined")]
    [InlineData("{'type':'array'}", "needs \"items\"")]
    [InlineData("{'type':'record','name':'R'}", "needs a list of \"fields\"")]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'a','type':'int'},{'name':'a','type':'int'}]}",
        "the field 'a' twice"
    )]
    [InlineData("{'type':'enum','name':'E','symbols':['A','A']}", "the symbol 'A' twice")]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "none of its symbols")]
    [InlineData("{'type':'fixed','name':'F','size':-1}", "\"size\"")]
    [InlineData("{'type':'fixed','name':'int','size':1}", "cannot have that name")]
    [InlineData("['int','int']", "has int twice")]
    [InlineData("['int',['null']]", "cannot hold a union")]
    [InlineData("[{'type':'fixed','name':'F','size':1},{'type':'fixed','name':'F','size':2}]", "defined twice")]
    public void A_wrong_schema_is_refused_with_its_fault(string text, string fault) =>
        Assert.Contains(fault, Some.Refusal(SchemaFormat.Avro, text), StringComparison.Ordinal);

    [Theory]
    [InlineData("{'name':'a','type':'int','default':2147483648}", "default of the field 'a'")]
    [InlineData("{'name':'a','type':'string','default':null}", "default of the field 'a'")]
    [InlineData("{'name':'a','type':{'type':'array','items':'R'},'default':[{'a':[1]}]}", "default of the field 'a'")]
    [InlineData("{'name':'a-b','type':'int'}", "the name 'a-b'")]
    [InlineData("{'name':'größe','type':['null','string'],'default':'x'}", null)]
    [InlineData("{'name':'a','type':{'type':'array','items':'R'},'default':[{}]}", null)]
    [InlineData("{'name':'a','type':'double','default':'0.0'}", null)]
    [InlineData("{'name':'a','type':'float','default':' 1.5f'}", null)]
    [InlineData("{'name':'a','type':'double','default':'none'}", "default of the field 'a'")]
    [InlineData("{'name':'a','type':{'type':'fixed','name':'F','size':16},'default':''}", null)]
    [InlineData("{'name':'a','type':{'type':'enum','name':'E','symbols':['A']},'default':'B'}", null)]
    public void Wrong_names_and_defaults_are_flaws(string field, string? flaw)
    {
        var found = Avro(Record(field)).Flaw;

        Assert.Equal(flaw is null, found is null);
        Assert.Contains(flaw ?? "", found ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'long'", "'int'", "")]
    [InlineData("'int'", "'long'", "TYPE_MISMATCH /")]
    [InlineData("'float'", "'double'", "TYPE_MISMATCH /")]
    [InlineData("'bytes'", "'string'", "")]
    [InlineData("{'type':'long','logicalType':'timestamp-millis'}", "'long'", "")]
    [InlineData("['null','double']", "'int'", "")]
    [InlineData("'double'", "['int','float']", "")]
    [InlineData("'string'", "['null','string']", "TYPE_MISMATCH /")]
    [InlineData("['null','string']", "['null','string','int']", "MISSING_UNION_BRANCH /")]
    [InlineData("{'type':'map','values':'int'}", "{'type':'map','values':'long'}", "TYPE_MISMATCH /values")]
    [InlineData("{'type':'fixed','name':'a.F','size':1}", "{'type':'fixed','name':'b.F','size':1}", "")]
    [InlineData(
        "{'type':'fixed','name':'F','size':1}",
        "{'type':'fixed','name':'F','size':2}",
        "FIXED_SIZE_MISMATCH /"
    )]
    [InlineData("{'type':'fixed','name':'F','size':1}", "{'type':'fixed','name':'G','size':1}", "NAME_MISMATCH /")]
    [InlineData("{'type':'fixed','name':'a.F','aliases':['G'],'size':1}", "{'type':'fixed','name':'a.G','size':1}", "")]
    [InlineData(
        "{'type':'enum','name':'E','symbols':['A']}",
        "{'type':'enum','name':'E','symbols':['A','B']}",
        "MISSING_ENUM_SYMBOLS /"
    )]
    [InlineData(
        "{'type':'enum','name':'E','symbols':['A'],'default':'A'}",
        "{'type':'enum','name':'E','symbols':['A','B']}",
        ""
    )]
    public void Types_resolve_as_the_specification_says(string reader, string writer, string problems) =>
        Assert.Equal(problems, Some.Problems(Avro(reader), Avro(writer)));

    [Theory]
    [InlineData("", "{'name':'a','type':'int'}", "")]
    [InlineData(
        "{'name':'a','type':'int'},{'name':'b','type':'int'}",
        "",
        "READER_FIELD_MISSING_DEFAULT_VALUE /a; READER_FIELD_MISSING_DEFAULT_VALUE /b"
    )]
    [InlineData("{'name':'a','type':['null','int'],'default':null}", "", "")]
    [InlineData("{'name':'b','aliases':['a'],'type':'long'}", "{'name':'a','type':'int'}", "")]
    [InlineData(
        "{'name':'b','type':'int'}",
        "{'name':'a','aliases':['b'],'type':'int'}",
        "READER_FIELD_MISSING_DEFAULT_VALUE /b"
    )]
    [InlineData(
        "{'name':'n','type':['null','R']},{'name':'a','type':'int'}",
        "{'name':'n','type':['null','R']},{'name':'a','type':'string'}",
        "TYPE_MISMATCH /a"
    )]
    public void Fields_match_by_name_or_by_an_alias_of_the_reader(string reader, string writer, string problems) =>
        Assert.Equal(problems, Some.Problems(Avro(Record(reader)), Avro(Record(writer))));

    [Fact]
    public void A_reference_is_printed_as_its_name_and_is_followed()
    {
        var order = Record("{'name':'to','type':'a.Address'}");
        var before = Avro(order, ("a.Address", "{'type':'record','name':'a.Address','fields':[]}"));
        var after = Avro(
            order,
            ("a.Address", "{'type':'record','name':'a.Address','fields':[{'name':'zip','type':'int'}]}")
        );

        Assert.Equal(Some.Quoted(order), after.Print(normalize: false));
        Assert.Equal("READER_FIELD_MISSING_DEFAULT_VALUE /to/zip", Some.Problems(after, before));
    }

    [Fact]
    public void Another_format_never_fits() =>
        Assert.Equal(
            "SCHEMA_TYPE_CHANGED /",
            Some.Problems(Avro("{'type':'string'}"), Some.Parse(SchemaFormat.Json, "{'type':'string'}"))
        );

    // Version 1 has a, version 2 has nothing, and the new schema has a with another type.
    [Theory]
    [InlineData("NONE", "{'name':'b','type':'int'}", "")]
    [InlineData("BACKWARD", "{'name':'b','type':'int'}", "The new schema cannot read version 2")]
    [InlineData("FORWARD", "{'name':'b','type':'int'}", "")]
    [InlineData("FULL", "{'name':'b','type':'int'}", "The new schema cannot read version 2")]
    [InlineData("FULL", "{'name':'a','type':'long','default':0}", "")]
    [InlineData("BACKWARD_TRANSITIVE", "{'name':'a','type':'long','default':0}", "")]
    [InlineData(
        "BACKWARD_TRANSITIVE",
        "{'name':'a','type':'string','default':''}",
        "The new schema cannot read version 1"
    )]
    [InlineData("FORWARD_TRANSITIVE", "{'name':'a','type':'long','default':0}", "Version 1 cannot read the new schema")]
    [InlineData(
        "FULL_TRANSITIVE",
        "{'name':'a','type':'string','default':''}",
        "The new schema cannot read version 1|Version 1 cannot read the new schema"
    )]
    public void A_level_chooses_the_direction_and_the_versions(string level, string field, string problems)
    {
        (int, ParsedSchema)[] versions =
        [
            (2, Avro(Record(""))),
            (1, Avro(Record("{'name':'a','type':'int','default':0}"))),
        ];

        var found = CompatibilityLevel.Parse(level)!.ProblemsOf(Avro(Record(field)), versions, Some.Strict);

        Assert.Equal(problems, string.Join('|', found.Select(problem => problem.Split(':')[0])));
    }
}
