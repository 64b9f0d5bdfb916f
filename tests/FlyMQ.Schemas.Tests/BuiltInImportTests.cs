using FlyMQ.Schemas.Protobuf;
using Google.Protobuf.Reflection;

namespace FlyMQ.Schemas.Tests;

/// <summary>The imports for which serializers send no reference, and the options that they define.</summary>
public sealed class BuiltInImportTests
{
    [Theory]
    [InlineData(
        "import 'google/protobuf/descriptor.proto'; message M { optional google.protobuf.FieldDescriptorProto.Type kind = 1; }",
        "optional google.protobuf.FieldDescriptorProto.Type kind = 1;"
    )]
    [InlineData(
        "edition = '2023'; import 'google/protobuf/java_features.proto'; option features.(pb.java).utf8_validation = VERIFY;",
        "option features.(pb.java) = {utf8_validation: VERIFY};"
    )]
    [InlineData(
        "edition = '2024'; import option 'google/protobuf/go_features.proto'; import option 'google/protobuf/cpp_features.proto';"
            + "option features.(pb.go).api_level = API_OPAQUE; option features.(pb.cpp).string_type = VIEW;",
        "option features.(pb.cpp) = {string_type: VIEW};\noption features.(pb.go) = {api_level: API_OPAQUE};"
    )]
    [InlineData(
        "edition = '2026'; import 'google/protobuf/c_sharp_features.proto'; option features.(pb.csharp).nullable_reference_types = true;",
        "option features.(pb.csharp) = {nullable_reference_types: true};"
    )]
    [InlineData(
        "import 'google/protobuf/compiler/plugin.proto'; message M { optional google.protobuf.compiler.Version v = 1; }",
        "google.protobuf.compiler.Version v"
    )]
    [InlineData(
        "import 'confluent/type/variant.proto'; import 'confluent/types/decimal.proto';"
            + "message M { optional confluent.type.Variant v = 1; optional confluent.type.Decimal d = 2; }",
        "confluent.type.Decimal d"
    )]
    [InlineData("import 'google/protobuf/of_next_year.proto'; message M {}", "of_next_year.proto")]
    [InlineData(
        "import 'confluent/meta.proto'; option (confluent.file_meta).rules = { name: 'a', expr: 'b' };",
        "(confluent.file_meta) = {rules: [{name: \"a\", expr: \"b\"}]};"
    )]
    [InlineData(
        "message M { optional int32 a = 1 [feature_support.edition_introduced = EDITION_2023]; extensions 5 [verification = UNVERIFIED]; }",
        "[feature_support = {edition_introduced: EDITION_2023}];\n  extensions 5 [verification = UNVERIFIED];"
    )]
    [InlineData(
        "option (a.b).c = -7; option (d) = 1.5; option (e) = 'x'; option (f) = ON; option (g) = { h: [1, 2] i { j: 'k' } }; option php_generic_services = true;",
        "option (a.b).c = -7;\noption (d) = 1.5;\noption (e) = \"x\";\noption (f) = ON;\noption (g) = {h: [1, 2], i: {j: \"k\"}};\noption php_generic_services = true;"
    )]
    public void A_schema_and_its_descriptor_need_no_reference_and_keep_every_option(string text, string piece)
    {
        var schema = Proto(text);
        var (printed, described) = (schema.Print(normalize: false), Proto(schema.Serialize()));

        Assert.Contains(piece, printed, StringComparison.Ordinal);
        Assert.Equal(printed, described.Print(normalize: false));
        Assert.Equal((null, null), (schema.Flaw, described.Flaw));
    }

    [Fact]
    public void A_tag_reaches_the_descriptor_also_without_its_import()
    {
        var schema = Proto("message M { optional string card = 1 [(confluent.field_meta).tags = 'PII']; }");

        // The extension 1088, whose field 3 is the tag.
        Assert.Contains("8244051A03504949", Convert.ToHexString(Convert.FromBase64String(schema.Serialize())));
        Assert.Contains("[(confluent.field_meta) = {tags: [\"PII\"]}]", Proto(schema.Serialize()).Print(false));
    }

    [Fact]
    public void Another_library_reads_an_option_that_nothing_defines()
    {
        var file = FileDescriptorSet.Serializer.Deserialize<FileDescriptorProto>(
            new MemoryStream(Convert.FromBase64String(Proto("option (a.b).c = -7;").Serialize()))
        );

        var option = Assert.Single(file.Options.UninterpretedOptions);
        Assert.Equal([("a.b", true), ("c", false)], option.Names.Select(part => (part.name_part, part.IsExtension)));
        Assert.Equal(-7, option.NegativeIntValue);
    }

    [Theory]
    [InlineData("4204 C0B80201", "field 5000 of 'google.protobuf.FileOptions'")]
    [InlineData("4205 824402 4801", "field 9 of 'confluent.Meta'")]
    [InlineData("4202 0801", "field 1 of 'google.protobuf.FileOptions'")]
    public void An_option_of_a_descriptor_that_no_text_can_spell_is_a_flaw(string descriptor, string flaw) =>
        Assert.Contains(flaw, Proto(Convert.ToBase64String(Codecs.Hex(descriptor))).Flaw, StringComparison.Ordinal);

    [Fact]
    public void A_value_may_hold_a_message_of_the_descriptor() =>
        Assert.Equal(
            """{"f":{"name":"a","type":"TYPE_STRING"}}""",
            Codecs
                .Of(
                    Proto(
                        "import 'google/protobuf/descriptor.proto'; message M { optional google.protobuf.FieldDescriptorProto f = 1; }"
                    )
                )
                .Decode(Codecs.Hex("00 0A05 0A0161 2809"))
        );

    private static ProtobufSchema Proto(string text) => (ProtobufSchema)Some.Parse(SchemaFormat.Protobuf, text);
}
