using System.Text.RegularExpressions;

namespace FlyMQ.TestKit.SchemaSamples;

/// <summary>Valid schemas of each type with a few random changes. The tests of the broker as a process send them too.</summary>
internal static partial class SchemaMutations
{
    public static IReadOnlyDictionary<string, string[]> Samples { get; } =
        new Dictionary<string, string[]>
        {
            ["AVRO"] =
            [
                """
                    {"type":"record","name":"Order","namespace":"shop","doc":"\u00e9","aliases":["old.Order","Before"],"fields":[
                    {"name":"id","type":{"type":"long","logicalType":"timestamp-millis"},"default":1,"order":"ignore","aliases":["key"]},
                    {"name":"state","type":{"type":"enum","name":"State","namespace":"","symbols":["NEW","DONE"],"default":"NEW"},"default":"NEW"},
                    {"name":"hash","type":{"type":"fixed","name":"other.Hash","size":2},"default":"ab"},
                    {"name":"next","type":["null","Order","State","other.Hash",{"type":"map","values":{"type":"array","items":"double"}}],"default":{"a":[1.5]}}]}
                    """,
            ],
            ["JSON"] =
            [
                """
                    {"$schema":"https://json-schema.org/draft/2020-12/schema","$id":"https://example.org/order","type":["object","null"],"required":["id"],
                    "properties":{"id":{"type":"integer","minimum":0,"exclusiveMaximum":1e9,"multipleOf":0.5},"tags":{"prefixItems":[true],"items":{"$ref":"#tag"},
                    "contains":{"const":"a"},"maxContains":2,"uniqueItems":true},"next":{"oneOf":[{"type":"null"},{"$ref":"#"},{"$ref":"inner"}]}},
                    "patternProperties":{"^x":{"not":{"enum":[1,"a",null,{"b":[]}]}}},"dependentRequired":{"id":["tags"]},"if":{"minProperties":1},"then":{"maxProperties":9},
                    "allOf":[{"propertyNames":{"maxLength":9}}],"unevaluatedProperties":false,
                    "$defs":{"tag":{"$anchor":"tag","type":"string","pattern":"^a"},"inner":{"$id":"inner","anyOf":[{"$ref":"order#/$defs/tag"},false]}}}
                    """,
            ],
            ["PROTOBUF"] =
            [
                """
                    syntax = "proto2"; package shop.v1; import public "google/protobuf/descriptor.proto"; import "confluent/meta.proto"; option java_package = "a\x41";
                    extend google.protobuf.FieldOptions { optional Order rule = 5000; repeated sint32 marks = 5001; }
                    message Order { required int64 id = 1 [default = -5, (marks) = 1, (rule) = { id: 1 state: DONE Item { n: 1.5 } }]; optional State state = 2 [default = NEW];
                    repeated group Item = 3 { optional float n = 1 [default = inf]; } map<string, Order> children = 4 [(confluent.field_meta).doc = "x"];
                    oneof pay { bytes card = 5 [default = "\001"]; .shop.v1.Order other = 6 [json_name = "o"]; } message Inner {} reserved 7, 8 to 9; reserved "old"; extensions 100 to max;
                    enum State { option allow_alias = true; NEW = 0; DONE = 1; OVER = 1 [deprecated = true]; reserved 5 to max; } }
                    service Shop { rpc Buy(stream Order) returns (Order.Inner) { option deprecated = true; } }
                    """,
                """
                    edition = "2024"; option features.field_presence = IMPLICIT; import "google/type/money.proto";
                    export message A { repeated google.type.Money m = 1 [features.message_encoding = DELIMITED]; local enum E { Z = 0; } map<int32, E> e = 2; reserved b; }
                    """,
                """syntax = "proto3"; message A { optional string a = 1; repeated A b = 2 [packed = false]; message B { A.B c = 1; } }""",
            ],
        };

    /// <summary>Drops, repeats, swaps or replaces some tokens.</summary>
    public static string Of(string type, Random random)
    {
        string[] odd =
        [
            "\"\"",
            "null",
            "true",
            "-1",
            "0",
            "1e999",
            "4294967296",
            "[]",
            "{}",
            ".",
            "\"#\"",
            "\"\\ud800\"",
            "😀",
            "\\",
            "\"int\"",
            "map",
            "group",
        ];
        var tokens = Tokens()
            .Matches(Samples[type][random.Next(Samples[type].Length)])
            .Select(match => match.Value)
            .ToList();
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            var (at, other) = (random.Next(tokens.Count), random.Next(tokens.Count));
            // A token of the same kind mostly leaves the grammar whole, and so gets further.
            var alike = tokens.FindAll(token =>
                char.IsLetter(token[0]) ? char.IsLetter(tokens[at][0])
                : char.IsDigit(token[0]) ? char.IsDigit(tokens[at][0])
                : token[0] == tokens[at][0]
            );
            tokens[at] = random.Next(8) switch
            {
                0 => " ",
                1 => $"{tokens[at]} {tokens[other]}",
                2 => odd[random.Next(odd.Length)],
                _ => alike[random.Next(alike.Count)],
            };
        }

        return string.Join(' ', tokens);
    }

    /// <summary>Changes some bytes of a descriptor.</summary>
    public static string OfBase64(string base64, Random random)
    {
        var bytes = Convert.FromBase64String(base64);
        for (var changes = random.Next(1, 3); changes > 0; changes--)
        {
            var at = random.Next(bytes.Length);
            bytes[at] = (byte)(random.Next(3) == 0 ? random.Next(256) : bytes[at] ^ (1 << random.Next(6)));
        }

        return Convert.ToBase64String(bytes);
    }

    [GeneratedRegex(
        """
            "(\\.|[^"\\])*"|-?\d[\w.]*|\w+|\S
            """
    )]
    private static partial Regex Tokens();
}
