using System.Text;

namespace FlyMQ.TestKit.SchemaSamples;

/// <summary>A rich schema of each type with a value in JSON, and random changes of values. The tests of the broker as a process send them too.</summary>
internal static class ValueMutations
{
    private static readonly string[] OddTokens =
    [
        "null",
        "true",
        "-1",
        "1e999",
        "1e-999",
        "4294967296",
        "0.5",
        "[]",
        "{}",
        "\"\"",
        "\"NaN\"",
        "\"\\ud800\"",
        "\"0000-00-00\"",
    ];

    public static IReadOnlyDictionary<string, (string Schema, string Json)> Samples { get; } =
        new Dictionary<string, (string, string)>
        {
            ["AVRO"] = (
                """
                {"type":"record","name":"Order","fields":[{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
                {"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","DONE"]}},
                {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},{"name":"paid","type":"boolean","default":false},
                {"name":"hash","type":{"type":"fixed","name":"Hash","size":2},"default":"ab"},{"name":"note","type":["null","string"],"default":null},
                {"name":"more","type":{"type":"array","items":["null","Order","float","bytes",{"type":"map","values":"double"}]},"default":[]}]}
                """,
                """
                {"at":"2026-01-01T00:00:00.000001Z","day":"2026-01-01","state":"NEW","price":12.50,"paid":true,"hash":"AAE=","note":"Zoë","more":[null,{"float":1.5},{"bytes":"AA=="},{"map":{"a":2.5}},{"Order":{"at":"1970-01-01T00:00:00Z","day":"1970-01-02","state":"DONE","price":-0.01,"paid":false,"hash":"YWI=","note":null,"more":[]}}]}
                """
            ),
            ["PROTOBUF"] = (
                """
                syntax = "proto2"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
                message Order { required sint64 id = 1; optional State state = 2; repeated group Item = 3 { optional float n = 1; }
                map<int32, Order> children = 4; oneof pay { bytes card = 5; Order other = 6; } repeated fixed64 marks = 7 [packed = true];
                optional google.protobuf.Timestamp at = 8; optional google.protobuf.StringValue note = 9; enum State { NEW = 0; DONE = 1; } }
                """,
                """
                {"id":"-5","state":"DONE","item":[{"n":1.5},{}],"children":{"7":{"id":"1","item":[],"children":{},"card":"AA==","marks":[]}},"other":{"id":"2","item":[],"children":{},"marks":[]},"marks":["1","2"],"at":"2026-01-01T00:00:00.500Z","note":"Zoë","@unknown":"UAE="}
                """
            ),
            ["JSON"] = (
                """
                {"$schema":"https://json-schema.org/draft/2020-12/schema","required":["id"],"properties":{"id":{"type":"integer","minimum":0,"multipleOf":0.5},
                "tags":{"prefixItems":[true],"contains":{"const":"a"},"uniqueItems":true,"unevaluatedItems":{"enum":[[1.0],{"b":null}]}},"next":{"oneOf":[{"type":"null"},{"$ref":"#","type":"object"}]}},
                "patternProperties":{"^x":{"pattern":"^a+$","maxLength":9}},"dependentRequired":{"tags":["id"]},"propertyNames":{"maxLength":9},"unevaluatedProperties":false}
                """,
                """{"id":7,"tags":[1.5,"a",[1],{"b":null}],"next":{"id":8,"next":null},"x1":"aa"}"""
            ),
        };

    /// <summary>Flips, replaces, drops or repeats some bytes.</summary>
    public static byte[] OfBytes(byte[] value, Random random)
    {
        var bytes = value.ToList();
        for (var changes = random.Next(1, 4); changes > 0 && bytes.Count > 0; changes--)
        {
            var (at, other) = (random.Next(bytes.Count), random.Next(bytes.Count));
            switch (random.Next(8))
            {
                case 0:
                    bytes.RemoveAt(at);
                    break;
                case 1:
                    bytes.InsertRange(at, bytes.GetRange(other, random.Next(bytes.Count - other)));
                    break;
                case 2:
                    bytes.InsertRange(at, Enumerable.Repeat((byte)0xFF, random.Next(12)));
                    break;
                default:
                    bytes[at] = (byte)(random.Next(3) == 0 ? random.Next(256) : bytes[at] ^ (1 << random.Next(8)));
                    break;
            }
        }

        return [.. bytes];
    }

    /// <summary>Replaces a string or a number, which leaves the text JSON, or changes any bytes.</summary>
    public static string OfJson(string json, Random random)
    {
        var tokens = System.Text.RegularExpressions.Regex.Matches(json, "\"[^\"]*\"|[-\\w.]+");
        var (token, other) = (tokens[random.Next(tokens.Count)], tokens[random.Next(tokens.Count)].Value);
        var odd = random.Next(3) switch
        {
            0 => Encoding.UTF8.GetString(OfBytes(Encoding.UTF8.GetBytes(token.Value), random)),
            1 => other,
            _ => OddTokens[random.Next(OddTokens.Length)],
        };
        return json[..token.Index] + odd + json[(token.Index + token.Length)..];
    }
}
