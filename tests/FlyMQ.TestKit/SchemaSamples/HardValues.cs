using System.Text;

namespace FlyMQ.TestKit.SchemaSamples;

/// <summary>Small values that would overflow a stack, fill a heap or stall a thread. The tests of the broker as a process send them too.</summary>
internal static class HardValues
{
    private const string TooDeep = "more than 128 levels",
        TooLong = "too many steps";

    private const string Links = """{"type":"record","name":"R","fields":[{"name":"next","type":["null","R"]}]}""";
    private const string Tree = """syntax = "proto3"; message M { M m = 1; repeated M all = 2; }""";

    /// <summary>By name: the schema's type and text, what follows the id in the record, and a part of the refusal.</summary>
    public static IReadOnlyDictionary<
        string,
        (string Type, string Schema, Func<byte[]> Value, string Refusal)
    > All { get; } =
        new Dictionary<string, (string, string, Func<byte[]>, string)>
        {
            ["a record that holds itself"] = (
                "AVRO",
                """{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}""",
                () => [],
                TooDeep
            ),
            ["a list of 200,000 links"] = ("AVRO", Links, () => [.. Times([2], 200_000), 0], TooDeep),
            ["a billion nulls"] = (
                "AVRO",
                """{"type":"array","items":"null"}""",
                () => [0xFE, 0xFF, 0xFF, 0xFF, 0x07, 0],
                TooLong
            ),
            ["the least count"] = (
                "AVRO",
                """{"type":"array","items":"null"}""",
                () => [.. Times([0xFF], 9), 1, 0],
                TooLong
            ),
            ["records that double"] = ("AVRO", Doubling(30), () => [], TooLong),
            ["a string of 2 GiB"] = ("AVRO", "\"string\"", () => [0xFE, 0xFF, 0xFF, 0xFF, 0x0F], "end too early"),
            ["200,000 groups"] = ("PROTOBUF", Tree, () => [0, .. Times([0x1B], 200_000)], TooDeep),
            ["1,000 messages in each other"] = ("PROTOBUF", Tree, () => [0, .. Within(1000, [], [])], TooDeep),
            ["messages that merge on each level"] = (
                "PROTOBUF",
                Tree,
                () => [0, .. Within(100, Times([0x12, 0], 100_000), [0x0A, 0])],
                TooLong
            ),
            ["a message of 2^63 bytes"] = ("PROTOBUF", Tree, () => [0, 0x0A, .. Times([0x80], 9), 1], "negative"),
            ["200,000 arrays"] = ("JSON", "{}", () => Times("["u8.ToArray(), 200_000), TooDeep),
            ["branches that double on each level"] = (
                "JSON",
                """{"oneOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}""",
                () => Encoding.UTF8.GetBytes(new string('[', 60) + new string(']', 60)),
                TooLong
            ),
        };

    private static byte[] Times(byte[] bytes, int count) => [.. Enumerable.Repeat(bytes, count).SelectMany(all => all)];

    private static string Doubling(int level) =>
        level == 0
            ? """{"type":"record","name":"R0","fields":[]}"""
            : $$"""{"type":"record","name":"R{{level}}","fields":[{"name":"a","type":{{Doubling(level - 1)}}},{"name":"b","type":"R{{level - 1}}"}]}""";

    /// <summary>Messages in field 1 of each other, each followed by the same bytes.</summary>
    private static byte[] Within(int levels, byte[] innermost, byte[] after) =>
        Enumerable
            .Range(0, levels)
            .Aggregate(innermost, (inner, _) =>
                [
                    0x0A,
                    (byte)(inner.Length | 0x80),
                    (byte)((inner.Length >> 7) | 0x80),
                    (byte)(inner.Length >> 14),
                    .. inner,
                    .. after,
                ]
            );
}
