using static FlyMQ.Schemas.Tests.Codecs;

namespace FlyMQ.Schemas.Tests;

public sealed class AvroValueTests
{
    private const string Money = "{'type':'bytes','logicalType':'decimal','precision':5,'scale':2}";
    private const string Millis = "{'type':'long','logicalType':'timestamp-millis'}";
    private const string Uuid = "{'type':'string','logicalType':'uuid'}";
    private const string Date = "{'type':'int','logicalType':'date'}";
    private const string Point = "{'type':'record','name':'P','fields':[{'name':'x','type':'int'}]}";

    [Theory]
    [InlineData("'bytes'", "00ff", "'AP8='")]
    [InlineData("{'type':'bytes','logicalType':'decimal','precision':3}", "0207", "519")]
    [InlineData(Money, "04e2", "12.50")]
    [InlineData(Money, "ff", "-0.01")]
    [InlineData("{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':4}", "ffff38", "-200")]
    [InlineData("{'type':'int','logicalType':'date'}", "01", "'1969-12-31'")]
    [InlineData(Millis, "01", "'1969-12-31T23:59:59.999Z'")]
    [InlineData(Millis, "feffffffffffffffff01", "9223372036854775807")]
    [InlineData("{'type':'long','logicalType':'local-timestamp-micros'}", "02", "'1970-01-01T00:00:00.000001'")]
    [InlineData("{'type':'long','logicalType':'date'}", "02", "1")]
    [InlineData("'double'", "000000000000f0ff", "'-Infinity'")]
    [InlineData("['null','string']", "02 02 61", "'a'")]
    [InlineData("['null','int','string']", "04 02 61", "{'string':'a'}")]
    public void A_value_has_one_form_in_both_directions(string schema, string hex, string json)
    {
        var codec = CodecOf(schema);

        Assert.Equal(Some.Quoted(json), codec.Decode(Hex(hex)));
        Assert.Equal(Hex(hex), codec.Encode(Some.Quoted(json)));
    }

    [Theory]
    [InlineData(Money, "'1.25e1'", "12.50")]
    [InlineData(Millis, "'1970-01-01T01:00:01+01:00'", "'1970-01-01T00:00:01Z'")]
    [InlineData(Millis, "1000", "'1970-01-01T00:00:01Z'")]
    [InlineData("'long'", "'9007199254740993'", "9007199254740993")]
    [InlineData("'int'", "12.0", "12")]
    [InlineData(Date, "20826", "'2027-01-08'")]
    [InlineData(Millis, "'202701071230 milliseconds'", "'1976-06-04T01:51:11.230Z'")]
    [InlineData(Millis, "'1976-06-04T01:51:11.230Z'", "'1976-06-04T01:51:11.230Z'")]
    [InlineData(Millis, "'1799280000000000 milliseconds'", "'1799280000000000 milliseconds'")]
    [InlineData(Date, "'20270108 days'", "'20270108 days'")]
    [InlineData(Date, "2147483647", "2147483647")]
    [InlineData(Millis, "1799280000000", "'2027-01-07T00:00:00Z'")]
    [InlineData("['null','float','double']", "1234567.89", "{'double':1234567.89}")]
    [InlineData("['float','long']", "16777217", "{'long':16777217}")]
    [InlineData("'float'", "0.10000000149011612", "0.1")]
    [InlineData("'double'", "0.10000000000000001", "0.1")]
    [InlineData("'float'", "-0.0e5", "-0")]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'f','type':'float','default':3.14159265358979}]}",
        "{}",
        "{'f':3.1415927}"
    )]
    [InlineData(Uuid, "'0B0E8E0A-1111-4222-8333-44445555666f'", "'0B0E8E0A-1111-4222-8333-44445555666f'")]
    [InlineData("['null','string']", "{'string':'a'}", "'a'")]
    [InlineData($"['null',{Point}]", "{'P':{'x':1}}", "{'x':1}")]
    [InlineData("['null',{'type':'map','values':'int'}]", "{'map':{'a':1}}", "{'a':1}")]
    [InlineData("['int','long','string']", "3000000000", "{'long':3000000000}")]
    [InlineData("['int','string']", "'12'", "{'string':'12'}")]
    [InlineData($"[{Point},{{'type':'map','values':'int'}}]", "{'y':1}", "{'map':{'y':1}}")]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'b','type':'bytes','default':'\\u00ff'},{'name':'u','type':['null','int'],'default':null}]}",
        "{}",
        "{'b':'/w==','u':null}"
    )]
    public void Other_forms_are_encoded_too(string schema, string written, string shown)
    {
        var codec = CodecOf(schema);

        Assert.Equal(Some.Quoted(shown), codec.Decode(codec.Encode(Some.Quoted(written))));
    }

    [Theory]
    [InlineData(Point, "{'x':1.5}", "at /x: 1.5 is no int")]
    [InlineData(Point, "{'x':2147483648}", "at /x: 2147483648 is no int")]
    [InlineData(Point, "{}", "at /x: the field is missing, and has no default")]
    [InlineData(Point, "{'x':1,'y':2}", "at /: the record 'P' has no field 'y'")]
    [InlineData(Point, "{'x':1,'x':2}", "at /: it is no JSON (The field x is there twice")]
    [InlineData(Point, "{'x':1", "at /: it is no JSON")]
    [InlineData($"{{'type':'array','items':['null',{Point}]}}", "[null,{'x':true}]", "at /1/x: true is no int")]
    [InlineData("['int','boolean']", "[]", "at /: no branch of the union takes an array")]
    [InlineData($"['null',{Uuid}]", "'x'", "at /: \"x\" is no uuid")]
    [InlineData("'float'", "1e39", "at /: 1e39 is no float")]
    [InlineData("'float'", "1234567.89", "is no float, because it would be rounded to 1234567.9")]
    [InlineData("'float'", "1e-60", "rounded to 0")]
    [InlineData("'double'", "9007199254740993", "rounded to 9007199254740992")]
    [InlineData(Date, "'20270108'", "is no date, such as \"1970-01-01\" or a number of days since 1970")]
    [InlineData(Date, "1799280000", "is no date")]
    [InlineData(Millis, "20270108120000", "a number of milliseconds since 1970")]
    [InlineData(Date, "270107", "as \"N days\" if it looks like another time")]
    [InlineData(Date, "31012027", "is no date")]
    [InlineData(Millis, "202701071230", "is no timestamp-millis")]
    [InlineData(Millis, "270107123000", "is no timestamp-millis")]
    [InlineData(Millis, "'5 days'", "is no timestamp-millis")]
    [InlineData(Millis, "1799280000", "is no timestamp-millis")]
    [InlineData(Millis, "1799280000000000", "is no timestamp-millis")]
    [InlineData(Money, "0.001", "at /: 0.001 is no decimal of 5 digits, 2 of them after the point")]
    [InlineData(Money, "1000", "at /: 1000 is no decimal of 5 digits")]
    [InlineData(
        Millis,
        "'2026-01-01T00:00:00'",
        "is no timestamp-millis, such as \"1970-01-01T00:00:00Z\" or a number"
    )]
    [InlineData(Millis, "'2026-01-01T00:00:00.0001Z'", "is no timestamp-millis")]
    public void Nothing_is_rounded_or_dropped_to_make_it_fit(string schema, string json, string refusal) =>
        Assert.Contains(refusal, RefusalOf(() => CodecOf(schema).Encode(Some.Quoted(json))), StringComparison.Ordinal);

    [Theory]
    [InlineData(Point, "", "at /x: the bytes end too early")]
    [InlineData(Point, "0202", "at /: the value ends after 1 of 2 bytes")]
    [InlineData("'int'", "8080808010", "at /: 2147483648 is no int")]
    [InlineData("'long'", "ffffffffffffffffff7f", "at /: a number has more than 64 bits")]
    [InlineData("'boolean'", "02", "at /: 2 is no boolean")]
    [InlineData("'string'", "02ff", "at /: a string is not UTF-8")]
    [InlineData("'string'", "01", "at /: a length is negative")]
    [InlineData("['null','int']", "04", "at /: the union has no branch 2")]
    [InlineData("{'type':'array','items':'int'}", "01 02 02 00", null)]
    [InlineData("{'type':'array','items':'int'}", "01 04 02 00", "at /: a block has 1 bytes, and says 2")]
    public void Bytes_that_are_no_value_are_refused_with_the_place(string schema, string hex, string? refusal)
    {
        var codec = CodecOf(schema);

        Assert.Equal(refusal, codec.ProblemOf(Hex(hex)));
        Assert.Equal(refusal, RefusalOf(() => codec.Decode(Hex(hex))));
    }

    private static Values.ValueCodec CodecOf(string schema) => Of(Some.Parse(SchemaFormat.Avro, schema));
}
