using FlyMQ.Records;
using FlyMQ.Schemas.Values;
using static FlyMQ.Schemas.Tests.Codecs;

namespace FlyMQ.Schemas.Tests;

/// <summary>Each row has the fields of the message <c>M</c>. A leading <c>2:</c> makes the file one of proto2.</summary>
public sealed class ProtobufValueTests
{
    private const string Nested = """
        syntax = "proto3"; package shop; message A { int32 a = 1; }
        message B { map<int32, int32> m = 1; message C { int32 c = 1; } }
        """;

    [Theory]
    [InlineData("int32 a = 1;", "08 9601", "{'a':150}")]
    [InlineData("int32 a = 1;", "08 ffffffffffffffffff01", "{'a':-1}")]
    [InlineData("sint32 a = 1; sint64 b = 2;", "08 03 10 04", "{'a':-2,'b':'2'}")]
    [InlineData("uint64 a = 1;", "08 ffffffffffffffffff01", "{'a':'18446744073709551615'}")]
    [InlineData("sfixed32 a = 1; fixed64 b = 2;", "0d feffffff 11 0100000000000000", "{'a':-2,'b':'1'}")]
    [InlineData("float a = 1; double b = 2;", "0d 0000c03f 11 0000000000000080", "{'a':1.5,'b':-0}")]
    [InlineData("string a_b = 1; bytes c = 2;", "0a 02 c3a9 12 01 ff", "{'a_b':'é','c':'/w=='}")]
    [InlineData(
        "bool a = 1; string b = 2; E e = 3; repeated M r = 4; M m = 5;",
        "",
        "{'a':false,'b':'','e':'ZERO','r':[]}"
    )]
    [InlineData("optional int32 a = 1; optional int32 b = 2;", "08 00", "{'a':0}")]
    [InlineData("E a = 1; E b = 2;", "08 01 10 07", "{'a':'ONE','b':7}")]
    [InlineData("repeated int32 a = 1;", "0a 03 01 9601", "{'a':[1,150]}")]
    [InlineData("2:repeated int32 a = 1; optional int32 b = 2;", "08 01 08 02", "{'a':[1,2]}")]
    [InlineData("2:optional group G = 1 { required int32 n = 2; }", "0b 10 01 0c", "{'g':{'n':1}}")]
    [InlineData("map<bool, string> a = 1;", "0a 05 08 01 12 01 78", "{'a':{'true':'x'}}")]
    [InlineData("map<sint64, M> a = 1;", "0a 04 08 01 12 00", "{'a':{'-1':{'a':{}}}}")]
    [InlineData("google.protobuf.Timestamp a = 1;", "0a 04 08 01 10 01", "{'a':'1970-01-01T00:00:01.000000001Z'}")]
    [InlineData("google.protobuf.Duration a = 1;", "0a 08 08 01 10 80cab5ee01", "{'a':'1.5s'}")]
    [InlineData("google.protobuf.Duration a = 1;", "0a 0b 10 ffffffffffffffffff01", "{'a':'-0.000000001s'}")]
    [InlineData(
        "google.protobuf.Duration a = 1;",
        "0a 0d 08 01 10 ffffffffffffffffff01",
        "{'a':{'seconds':'1','nanos':-1}}"
    )]
    [InlineData("google.protobuf.Struct a = 1;", "0a 0a 0a 08 0a016b 12 03 1a0178", "{'a':{'k':'x'}}")]
    [InlineData("google.protobuf.Value a = 1; google.protobuf.Value b = 2;", "0a 02 0800", "{'a':null}")]
    [InlineData(
        "google.protobuf.Value a = 1;",
        "0a 19 32 17 0a 02 2000 0a 09 11000000000000f83f 0a 02 2a00 0a 02 0800",
        "{'a':[false,1.5,{},null]}"
    )]
    [InlineData("google.protobuf.Int32Value a = 1; google.protobuf.StringValue b = 2;", "0a 00", "{'a':0}")]
    [InlineData("int32 a = 1;", "08 01 10 02", "{'a':1,'@unknown':'EAI='}")]
    public void A_message_has_one_form_in_both_directions(string fields, string hex, string json)
    {
        var codec = CodecOf(fields);

        Assert.Equal(Some.Quoted(json), codec.Decode(Hex($"00{hex}")));
        Assert.Equal(Hex($"00{hex}"), codec.Encode(Some.Quoted(json)));
    }

    [Theory]
    [InlineData("int32 a = 1; int32 b = 2;", "10 01 08 02 08 03", "{'a':3,'b':1}")]
    [InlineData("repeated int32 a = 1;", "08 01 0a 02 02 03 08 04", "{'a':[1,2,3,4]}")]
    [InlineData("optional int32 a = 1; optional int32 b = 2; M m = 3;", "1a 02 0801 1a 02 1002", "{'m':{'a':1,'b':2}}")]
    [InlineData("oneof o { int32 a = 1; M m = 2; }", "12 02 0805 08 01 12 00", "{'m':{}}")]
    [InlineData("map<string, int32> a = 1;", "0a 00", "{'a':{'':0}}")]
    public void Fields_may_come_in_any_order_and_more_than_once(string fields, string hex, string json) =>
        Assert.Equal(Some.Quoted(json), CodecOf(fields).Decode(Hex($"00{hex}")));

    [Theory]
    [InlineData("int32 a = 1;", "08", "at /: the bytes end too early")]
    [InlineData("int32 a = 1;", "0a 00", "at /: the field 'a' has the wire type 2; accepted: 0")]
    [InlineData("int32 a = 1;", "00", "at /: 0 is no tag of a field")]
    [InlineData("int32 a = 1;", "13 1c", "at /: the group 3 ends, and has not begun")]
    [InlineData("repeated M m = 1; string s = 2;", "0a 00 0a 03 1201ff", "at /m/1/s: a string is not UTF-8")]
    [InlineData("string s = 1;", "0a 01 ff 0a 00", "at /s: a string is not UTF-8")]
    [InlineData("2:optional string s = 1;", "0a 01 ff", null)]
    [InlineData("2:required int32 a = 1;", "", "at /: the required field 'a' is missing")]
    public void Bytes_that_are_no_message_are_refused_with_the_place(string fields, string hex, string? refusal) =>
        Assert.Equal(refusal, CodecOf(fields).ProblemOf(Hex($"00{hex}")));

    [Theory]
    [InlineData("int32 a_b = 1;", "{'aB':'7'}", null)]
    [InlineData("int32 a_b = 1;", "{'aB':1,'a_b':2}", "at /: the field 'a_b' is given twice")]
    [InlineData("int32 a = 1;", "{'b':1}", "at /: the message 'M' has no field 'b'")]
    [InlineData("uint32 a = 1;", "{'a':-1}", "at /a: -1 is no uint32")]
    [InlineData("repeated E a = 1;", "{'a':[1,true]}", "at /a/1: true is no value of the enum 'E'")]
    [InlineData("oneof o { int32 a = 1; int32 b = 2; }", "{'a':1,'b':null}", null)]
    [InlineData(
        "oneof o { int32 a = 1; int32 b = 2; }",
        "{'a':1,'b':2}",
        "at /b: the field is in one oneof with 'a', which is given too"
    )]
    [InlineData("google.protobuf.Duration a = 1;", "{'a':'5m'}", "at /a: \"5m\" is no duration such as \"1.5s\"")]
    [InlineData("google.protobuf.Struct a = 1;", "{'a':1}", "at /a: 1 is no object")]
    [InlineData("2:required int32 a = 1;", "{}", "at /a: the field is required")]
    [InlineData("int32 a = 1;", "{'@unknown':'CAE='}", "at /: @unknown needs fields that the message lacks, in base64")]
    [InlineData(
        "float a = 1;",
        "{'a':1234567.89}",
        "at /a: 1234567.89 is no float, because it would be rounded to 1234567.9"
    )]
    [InlineData(
        "double a = 1;",
        "{'a':9007199254740993}",
        "at /a: 9007199254740993 is no double, because it would be rounded to 9007199254740992"
    )]
    public void Json_that_is_no_message_is_refused_with_the_place(string fields, string json, string? refusal) =>
        Assert.Equal(refusal, RefusalOf(() => CodecOf(fields).Encode(Some.Quoted(json))));

    [Fact]
    public void Indexes_name_the_message()
    {
        var codec = Of(SchemaFormat.Protobuf, Nested);
        var inHeader = new EncodedValue
        {
            Payload = Hex("0805"),
            HasHeader = true,
            RestOfHeader = Hex("04 02 02"),
        };

        Assert.Equal(Hex("04 02 00 0805"), codec.Encode("""{"c":5}""", "shop.B.C"));
        Assert.Equal(Hex("02 02"), codec.Encode("{}", "B"));
        Assert.Equal("""{"c":5}""", codec.Decode(Hex("04 02 02 0805")));
        Assert.Equal("""{"c":5}"""u8, codec.Decode(inHeader, new ValueWork()));
        Assert.Equal("shop.B.C", codec.RecordNameOf(inHeader));
        Assert.Equal("""{"a":5}""", codec.Decode(Hex("02 00 0805")));
        Assert.Equal("at /: the schema lacks its message", codec.ProblemOf(Hex("02 04")));
        Assert.Equal("at /: the schema has no message 'C'", RefusalOf(() => codec.Encode("{}", "C")));
    }

    [Fact]
    public void Lists_in_a_Value_count_as_levels()
    {
        static byte[] Within(byte tag, byte[] inner) =>
            [tag, (byte)(inner.Length | 0x80), (byte)(inner.Length >> 7), .. inner];
        var value = Enumerable.Range(0, 200).Aggregate((byte[])[], (inner, _) => Within(0x32, Within(0x0A, inner)));

        var problem = CodecOf("google.protobuf.Value a = 1;").ProblemOf([0, .. Within(0x0A, value)]);

        Assert.EndsWith("more than 128 levels of nesting", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_without_indexes_is_the_first_message() =>
        Assert.Equal("""{"a":5}""", Of(SchemaFormat.Protobuf, Nested).Decode(Hex("0805")));

    [Fact]
    public void The_features_of_an_edition_decide_presence_and_encoding()
    {
        var codec = Of(
            SchemaFormat.Protobuf,
            """
            edition = "2023"; option features.repeated_field_encoding = EXPANDED;
            message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; repeated int32 c = 3;
            M m = 4 [features.message_encoding = DELIMITED]; }
            """
        );
        const string json = """{"a":0,"b":0,"c":[1],"m":{"b":0,"c":[]}}""";

        Assert.Equal(Hex("00 0800 1801 23 24"), codec.Encode(json));
        Assert.Equal(json, codec.Decode(Hex("00 0800 1801 23 24")));
    }

    private static ValueCodec CodecOf(string fields) =>
        Of(
            SchemaFormat.Protobuf,
            $$"""
            syntax = "proto{{(fields[0] == '2' ? 2 : 3)}}";
            import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
            import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
            message M { {{fields.TrimStart('2', ':')}} } enum E { ZERO = 0; ONE = 1; }
            """
        );
}
