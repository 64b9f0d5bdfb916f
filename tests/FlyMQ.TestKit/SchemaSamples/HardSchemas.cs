using System.Text;

namespace FlyMQ.TestKit.SchemaSamples;

/// <summary>Schemas that end or stall other parsers. The tests of the broker as a process send them too.</summary>
internal static class HardSchemas
{
    private const string Proto3 = "syntax = \"proto3\";";

    /// <summary>By name: the schema's type, its text, and a piece of its refusal. Without one it is accepted.</summary>
    public static IReadOnlyDictionary<string, (string Type, Func<string> Text, string? Refusal)> All { get; } =
        new Dictionary<string, (string, Func<string>, string?)>
        {
            ["nested messages"] = (
                "PROTOBUF",
                () => Proto3 + Times(50_000, "message M{") + Times(50_000, "}"),
                "128 levels"
            ),
            ["nested groups"] = ("PROTOBUF", () => "message M{" + Times(30_000, "optional group G=1{"), "128 levels"),
            ["a nested option"] = ("PROTOBUF", () => "option (a)=" + Times(100_000, "{a:"), "128 levels"),
            ["nested lists in an option"] = ("PROTOBUF", () => "option (a)=" + Times(500_000, "["), "128 levels"),
            ["a long name of an option"] = (
                "PROTOBUF",
                () => "option (a)" + Times(100_000, ".a") + "=1;",
                "128 levels"
            ),
            ["a long package"] = ("PROTOBUF", () => "package a" + Times(100_000, ".a") + ";", "2048 characters"),
            ["a name that every scope could have"] = (
                "PROTOBUF",
                () => Proto3 + Times(60, "message A{") + Times(60, "A.") + "X x=1;" + Times(60, "}"),
                "is not defined"
            ),
            ["a descriptor of nested messages"] = ("PROTOBUF", () => NestedDescriptor(20_000), "128 levels"),
            ["a descriptor of open groups"] = (
                "PROTOBUF",
                () => Convert.ToBase64String([.. Enumerable.Repeat<byte>(0x0B, 600_000)]),
                "128 levels"
            ),
            ["a descriptor of empty messages"] = (
                "PROTOBUF",
                () => Convert.ToBase64String(Encoding.ASCII.GetBytes(Times(380_000, "\"\0"))),
                "too complex"
            ),
            ["many fields"] = (
                "PROTOBUF",
                () => Proto3 + "message M{" + Each(18_000, i => $"int32 f{i}={i + 1};") + "}",
                null
            ),
            ["a chain of messages"] = (
                "PROTOBUF",
                () => Proto3 + Each(20_000, i => $"message M{i}{{M{(i + 1) % 20_000} m=1;}}"),
                null
            ),
            ["many uses of a long name"] = (
                "PROTOBUF",
                () => $"{Proto3}package {Times(2000, "p")};message M{{{Each(18_000, i => $"M f{i}={i + 1};")}}}",
                "too complex"
            ),
            ["a schema that is its own part"] = ("JSON", () => """{"allOf":[{"$ref":"#"}]}""", "circle"),
            ["a circle through not and if"] = (
                "JSON",
                () => """{"properties":{"a":{"not":{"if":{"$ref":"#/properties/a"}}}}}""",
                "circle"
            ),
            ["chained references"] = ("JSON", () => Definitions(15_000, next => next), "64 levels"),
            ["references that double"] = (
                "JSON",
                () => Definitions(20, next => $$"""{"allOf":[{{next}},{{next}}]}"""),
                "10000 subschemas"
            ),
            ["forty references that double"] = (
                "JSON",
                () => Definitions(40, next => $$"""{"anyOf":[{{next}},{{next}}]}"""),
                "64 levels"
            ),
            ["a chain of properties"] = (
                "JSON",
                () => Definitions(10_000, next => $$$"""{"properties":{"a":{{{next}}}}}"""),
                null
            ),
            ["nested lists"] = ("JSON", () => """{"default":""" + Times(500_000, "["), "128 levels"),
            ["many values"] = ("JSON", () => """{"enum":[0""" + Times(400_000, ",0") + "]}", "250000 tokens"),
            ["a huge number"] = (
                "JSON",
                () => $$"""{"maximum":1e{{Times(1000, "9")}},"multipleOf":1{{Times(500_000, "0")}}}""",
                null
            ),
            ["a pattern that backtracks"] = (
                "JSON",
                () =>
                    $$$$"""{"patternProperties":{"^(a+)+$":{"type":"null"}},"properties":{"{{{{Times(60, "a")}}}}!":{"type":"null"}}}""",
                null
            ),
            ["nested arrays"] = ("AVRO", () => Times(30_000, """{"type":"array","items":"""), "128 levels"),
            ["a record that holds itself"] = (
                "AVRO",
                () => """{"type":"record","name":"R","fields":[{"name":"r","type":"R","default":{}}]}""",
                null
            ),
            ["a chain of records"] = (
                "AVRO",
                () =>
                    """[{"type":"fixed","name":"R0","size":0}"""
                    + Each(10_000, i =>
                        $$""",{"type":"record","name":"R{{i + 1}}","fields":[{"name":"r","type":"R{{i}}"}]}"""
                    )
                    + "]",
                null
            ),
            ["a default that fits many branches"] = (
                "AVRO",
                () =>
                    """{"type":"record","name":"A","fields":[{"name":"x","type":["A",{"type":"map","values":["A",{"type":"record","name":"B","fields":[{"name":"x","type":["A","B"]}]}]},"B"],"default":"""
                    + Times(100, """{"x":""")
                    + "1"
                    + Times(100, "}")
                    + "}]}",
                "too complex"
            ),
            ["many types in a long namespace"] = (
                "AVRO",
                () =>
                    $$"""{"type":"record","name":"{{Times(2000, "n")}}.R","fields":[{{Each(15_000, i => $$"""{"name":"f{{i}}","type":"R"},""")}}{"name":"z","type":"R"}]}""",
                "too complex"
            ),
            ["more than a mebibyte"] = (
                "AVRO",
                () => $$"""{"type":"int","doc":"{{Times(1 << 20, "x")}}"}""",
                "1048576 bytes"
            ),
        };

    private static string Times(int count, string piece) => new StringBuilder().Insert(0, piece, count).ToString();

    private static string Each(int count, Func<int, string> piece) =>
        string.Concat(Enumerable.Range(0, count).Select(piece));

    /// <summary>Definitions of which each refers to the next.</summary>
    private static string Definitions(int count, Func<string, string> around) =>
        $$$$"""{"$ref":"#/$defs/0","$defs":{{{{{Each(count, i => $"\"{i}\":{around($$"""{"$ref":"#/$defs/{{i + 1}}"}""")},")}}}}"{{{{count}}}}":{}}}""";

    private static string NestedDescriptor(int levels)
    {
        // From the inside out, and backwards.
        var bytes = new List<byte>();
        for (var level = 1; level <= levels; level++)
        {
            var length = bytes.Count;
            bytes.AddRange([
                (byte)(length >> 14),
                (byte)((length >> 7) | 0x80),
                (byte)(length | 0x80),
                level == levels ? (byte)0x22 : (byte)0x1A,
            ]);
        }

        bytes.Reverse();
        return Convert.ToBase64String([.. bytes]);
    }
}
