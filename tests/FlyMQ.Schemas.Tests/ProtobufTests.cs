using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Schemas.Tests;

public sealed class ProtobufTests
{
    private const string Proto3 = "syntax = 'proto3'; ";

    private static ProtobufSchema Proto(string text, params (string, string)[] references) =>
        (ProtobufSchema)Some.Parse(SchemaFormat.Protobuf, text, references);

    [Fact]
    public void It_prints_one_spelling_without_comments()
    {
        var schema = Proto(
            """
            syntax='proto3'; /* a */ package shop.v1; // b
            option java_package = 'com.' "shop"; import 'google/protobuf/timestamp.proto'; import 'confluent/meta.proto';
            message Order { message Line { optional .shop.v1.Order.State state = 0x2 [json_name='state']; }
              map<string,v1.Order.Line> by_name = 2; google.protobuf.Timestamp at = 010 [(confluent.field_meta).doc='😀\n', deprecated=true, (unknown).a={b:[1,2]}];
              oneof pay { string card = 4; string iban = 3 [json_name='IBAN']; } enum State { NEW = 0; } reserved 9 to max, 5; reserved 'old'; }
            """
        );

        Assert.Equal(
            """
            syntax = "proto3";
            package shop.v1;

            import "google/protobuf/timestamp.proto";
            import "confluent/meta.proto";

            option java_package = "com.shop";

            message Order {
              reserved 9 to max;
              reserved 5;
              reserved "old";
              message Line {
                optional State state = 2;
              }
              map<string, Line> by_name = 2;
              google.protobuf.Timestamp at = 8 [deprecated = true, (confluent.field_meta) = {doc: "😀\n"}, (unknown).a = {b: [1, 2]}];
              oneof pay {
                string card = 4;
                string iban = 3 [json_name = "IBAN"];
              }
              enum State {
                NEW = 0;
              }
            }

            """,
            schema.Print(normalize: false)
        );
    }

    [Fact]
    public void Normalising_sorts_fields_and_qualifies_names() =>
        Assert.Equal(
            "syntax = \"proto3\";\npackage p;\n\nmessage B {\n  int32 y = 1;\n  .p.A x = 2;\n}\nmessage A {\n}\n",
            Proto(Proto3 + "package p; message B { A x = 2; int32 y = 1; } message A {}").Print(normalize: true)
        );

    [Theory]
    [InlineData("message M { optional double d = 1 [default = 1500000]; }", "[default = 1500000]")]
    [InlineData("message M { optional float d = 1 [default = -1.25e+30]; }", "[default = -1.25e+30]")]
    [InlineData("message M { optional bytes d = 1 [default = '\\xff\\0a']; }", "[default = \"\\377\\000a\"]")]
    [InlineData("message Id {} message ID {} message M { optional ID a = 1; }", "optional ID a")]
    [InlineData("message string {} message M { optional .string a = 1; }", "optional .string a")]
    [InlineData("package p; message A {} message M { message A {} optional p.A a = 1; }", "optional p.A a")]
    [InlineData("message M { repeated group Item = 1 { required int32 n = 2; } }", "repeated group Item = 1 {")]
    [InlineData(
        "edition = '2023'; message M { int32 a = 1 [features = { field_presence: IMPLICIT }]; reserved b; }",
        "[features.field_presence = IMPLICIT]"
    )]
    [InlineData(
        "import 'google/protobuf/descriptor.proto'; extend google.protobuf.FileOptions { optional sint64 n = 5000; } option (n) = -0x10;",
        "option (n) = -16;"
    )]
    [InlineData(
        Proto3
            + "message M { repeated TagsEntry tags = 1; message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }",
        "map<string, int32> tags = 1;"
    )]
    public void Text_and_descriptor_of_one_schema_print_alike(string text, string piece)
    {
        var schema = Proto(text);
        var printed = schema.Print(normalize: false);

        Assert.Contains(piece, printed, StringComparison.Ordinal);
        Assert.Equal(printed, Proto(schema.Serialize()).Print(normalize: false));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_nested_message_keeps_its_place_among_the_entries_of_maps(bool normalize)
    {
        var schema = Proto(
            Proto3 + "message M { message A {} map<int32, A> b = 2; message C {} map<int32, C> d = 1; message E {} }"
        );

        var again = (ProtobufSchema)Some.Exactly(SchemaFormat.Protobuf, schema.Print(normalize));

        Assert.Equal(
            "A - C - E",
            string.Join(' ', again.File.Messages[0].Messages.Select(message => message.IsInline ? "-" : message.Name))
        );
    }

    [Theory]
    [InlineData(Proto3 + "\nmessage M { int32 a = 1 }", "Line 2, column 25: expected ';', and found '}'")]
    [InlineData(Proto3 + "message M {", "found the end")]
    [InlineData("syntax = 'proto4';", "'proto4' is not known")]
    [InlineData("message M { int32 a = 1; }", "because the file is proto2")]
    [InlineData(Proto3 + "message M { required int32 a = 1; }", "required only in proto2")]
    [InlineData(Proto3 + "message M { Other a = 1; }", "The type 'Other' of 'a' is not defined")]
    [InlineData(Proto3 + "message M { int32 a = 1; int32 b = 1; }", "number twice: 'b'")]
    [InlineData(Proto3 + "message M { int32 a = 1; int32 a = 2; }", "name twice: 'a'")]
    [InlineData(Proto3 + "message M { int32 a = 0; }", "needs a number from 1")]
    [InlineData(Proto3 + "message M { reserved 1 to 3; int32 a = 2; }", "that it reserves: 'a'")]
    [InlineData(Proto3 + "message M { map<float, int32> a = 1; }", "the key of a map")]
    [InlineData(Proto3 + "message M {} message M {}", "'M' is defined twice")]
    [InlineData(Proto3 + "enum E { A = 1; }", "needs 0 as its first value")]
    [InlineData(Proto3 + "enum E { A = 0; B = 0; }", "without allow_alias")]
    [InlineData("message M { optional int32 a = 1 [default = 'x']; }", "no value of its type")]
    [InlineData(Proto3 + "import '../other.proto';", "none of the schema's references")]
    [InlineData("AAAA", "nor a whole FileDescriptorProto")]
    public void A_wrong_schema_is_refused_with_its_fault(string text, string fault) =>
        Assert.Contains(fault, Some.Refusal(SchemaFormat.Protobuf, text), StringComparison.Ordinal);

    [Theory]
    [InlineData("int32 renamed = 1; string added = 3;", "int32 a = 1; string removed = 2;", "")]
    [InlineData(
        "E a = 1; sint64 b = 2; bytes c = 3; sfixed32 d = 4;",
        "uint64 a = 1; sint32 b = 2; string c = 3; fixed32 d = 4;",
        ""
    )]
    [InlineData("sint32 a = 1;", "int32 a = 1;", "FIELD_SCALAR_KIND_CHANGED /M/a")]
    [InlineData("float a = 1;", "fixed32 a = 1;", "FIELD_SCALAR_KIND_CHANGED /M/a")]
    [InlineData("bytes a = 1;", "N a = 1;", "FIELD_KIND_CHANGED /M/a")]
    [InlineData("K a = 1; message K { int64 k = 1; } message L {}", "L a = 1; message L { int32 l = 1; }", "")]
    [InlineData(
        "K a = 1; message K { string k = 1; } message L {}",
        "L a = 1; message L { int32 l = 1; }",
        "FIELD_SCALAR_KIND_CHANGED /M.K/k"
    )]
    [InlineData(
        "map<string, int32> a = 1; message P {}",
        "repeated P a = 1; message P { string k = 1; int32 v = 2; }",
        ""
    )]
    [InlineData("oneof p { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }", "ONEOF_FIELD_REMOVED /M/p")]
    [InlineData(
        "oneof o { int32 b = 2; } oneof p { int32 a = 1; }",
        "oneof o { int32 a = 1; } oneof p { int32 b = 2; }",
        ""
    )]
    [InlineData("repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED /M/a")]
    [InlineData(
        "repeated string a = 1; N b = 2; optional int32 c = 3;",
        "string a = 1; repeated N b = 2; int32 c = 3;",
        ""
    )]
    [InlineData("map<string, int64> b = 1;", "map<string, int32> a = 1; map<int32, N> gone = 2;", "")]
    [InlineData("map<string, string> a = 1;", "map<string, int32> a = 1;", "FIELD_SCALAR_KIND_CHANGED /M.AEntry/value")]
    [InlineData("", "message Inner {}", "MESSAGE_REMOVED /M.Inner")]
    [InlineData("oneof o { int32 a = 1; int32 fresh = 3; }", "int32 a = 1;", "")]
    [InlineData("oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }", "ONEOF_FIELD_REMOVED /M/o")]
    [InlineData(
        "oneof o { int32 a = 1; int32 b = 2; }",
        "int32 a = 1; int32 b = 2;",
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF /M/o"
    )]
    [InlineData(
        "oneof o { int32 a = 1; int32 b = 2; }",
        "oneof o { int32 a = 1; } int32 b = 2;",
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF /M/o"
    )]
    [InlineData("oneof renamed { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; int32 b = 2; }", "")]
    public void Fields_match_by_number(string reader, string writer, string problems)
    {
        static ParsedSchema Of(string fields) =>
            Proto($"{Proto3} message M {{ {fields} }} message N {{}} enum E {{ ZERO = 0; }}");

        Assert.Equal(problems, Some.Problems(Of(reader), Of(writer)));
    }

    [Theory]
    [InlineData("package a; message M {}", "package b; message M {}", "PACKAGE_CHANGED /")]
    [InlineData(
        "message M { required int32 a = 1; }",
        "message M { optional int32 a = 1; }",
        "REQUIRED_FIELD_ADDED /M/a"
    )]
    [InlineData("message M {}", "message M { required int32 a = 1; }", "REQUIRED_FIELD_REMOVED /M/a")]
    [InlineData("message M { optional int32 a = 1; }", "message M { required int32 a = 1; }", "")]
    [InlineData(
        "edition = '2023'; message M { M a = 1 [features.message_encoding = DELIMITED]; }",
        "edition = '2023'; message M { M a = 1; }",
        "FIELD_NAMED_TYPE_CHANGED /M/a"
    )]
    public void Packages_and_required_fields_stay(string reader, string writer, string problems) =>
        Assert.Equal(problems, Some.Problems(Proto(reader), Proto(writer)));

    [Fact]
    public void An_import_is_followed()
    {
        static ParsedSchema With(string type) =>
            Proto(
                Proto3 + "import 'a/b.proto'; message M { a.B b = 1; }",
                ("a/b.proto", $"{Proto3} package a; message B {{ {type} n = 1; }}")
            );

        Assert.Equal("", Some.Problems(With("int64"), With("int32")));
        Assert.Equal("FIELD_SCALAR_KIND_CHANGED /a.B/n", Some.Problems(With("string"), With("int32")));
    }
}
