using System.Text;

namespace FlyMQ.Cli.Tests;

/// <summary>The filters of <c>consume</c>, and keys and values that are no text.</summary>
[Collection(nameof(SharedBroker))]
public sealed class SearchTests(SharedBroker broker)
{
    [Fact]
    public async Task Records_are_found_by_field_and_by_pattern_in_any_case()
    {
        await broker.CreateAsync("fields");
        await broker.WriteAsync(
            "fields",
            """{"user": {"name": "Zo\u00eb"}, "total": 42.0, "tags": ["a", "b"]}""",
            "k-1"
        );
        await broker.WriteAsync(
            "fields",
            """{"items": [{"sku": "x"}, {"sku": "y"}], "total": 7, "a.b": null}""",
            "K-22"
        );
        await broker.WriteAsync("fields", "ÜBER total=42\nsecond line", "");
        await broker.WriteAsync("fields", """{"note": {"total": 42}, "id": 12345678901234567890123456789012""");

        foreach (
            var (options, offsets) in new[]
            {
                ("--field user.name=Zoë", "0"),
                ("--field user.name=ZOË", ""),
                ("--field $.user.name=ZOË --ignore-case", "0"),
                ("--field 'user.name = zoë' -i", "0"),
                ("--field 'user.name ~ oë'", "0"),
                ("--field total=42", "0"),
                ("--field total!=42", "1"),
                ("--field total>=7 --field total<42", "1"),
                ("--field user.name~oë", "0"),
                ("--field tags=b", "0"),
                ("--field items.sku=y", "1"),
                ("--field items[0].sku=y", ""),
                ("--field items[1].sku=y", "1"),
                ("--field a.b=null", "1"),
                ("--field note", "3"),
                (@"--pattern total.{1,3}\b4\d\b", "0 2 3"),
                (@"--pattern ^über.*\nsecond", ""),
                (@"--pattern ^über.*\nsecond -i", "2"),
                (@"--key-pattern ^k-\d+$ -i", "0 1"),
                ("--value-contains über -i", "2"),
                ("--key k-22 -i", "1"),
                ("--key ''", "2"),
            }
        )
        {
            var found = (await broker.RunAsync($"consume fields -o table {options}")).Rows.Skip(1);
            Assert.Equal((options, offsets), (options, string.Join(' ', found.Select(row => row.Split(' ')[1]))));
        }
    }

    [Fact]
    public async Task Times_in_fields_are_compared_as_times()
    {
        await broker.CreateAsync("times");
        string[] times =
        [
            "2026-01-02",
            "2026-01-02T03:04:05Z",
            "2026-01-02T03:04:05.006Z",
            "2026-01-02T03:00:00-02:00",
        ];
        await broker.RunAsync(
            "produce times",
            string.Join('\n', times.Append("soon").Select(t => $"{{\"at\": \"{t}\"}}"))
        );

        foreach (
            var (condition, offsets) in new[]
            {
                ("at>=2026-01-02", "0 1 2 3"),
                ("at<2026-01-02", ""),
                ("at>2026-01-02T03:04:05Z", "2 3"),
                ("at<=2026-01-02T04:04:05+01:00", "0 1"),
                ("at>2026-01-02T04:00:00", "3"),
            }
        )
        {
            var found = (await broker.RunAsync($"consume times -o table --field {condition}")).Rows.Skip(1);
            Assert.Equal((condition, offsets), (condition, string.Join(' ', found.Select(row => row.Split(' ')[1]))));
        }
    }

    [Fact]
    public async Task An_empty_key_is_a_filter_too()
    {
        await broker.CreateAsync("unkeyed", 1, "without");
        await broker.WriteAsync("unkeyed", "empty", key: "");
        Assert.Equal(["empty"], (await broker.RunAsync("consume unkeyed --key ''")).Lines);
    }

    [Theory]
    [InlineData("--pattern (", "is not accepted")]
    [InlineData("--field =1", "is not accepted")]
    [InlineData("--field a=>1", "Write the equals sign last")]
    [InlineData("--field a=~b", "Write the equals sign last")]
    [InlineData("--field a>b", "needs a number")]
    [InlineData("--field a>2026-13-01", "or a time like")]
    [InlineData("--field ''", "--field is empty")]
    [InlineData("--header ''", "--header is empty")]
    [InlineData("--ignore-case", "--ignore-case needs")]
    public async Task A_filter_that_cannot_work_is_refused(string options, string reason)
    {
        await broker.RunAsync("topics create unsearched --if-not-exists");
        (await broker.TryAsync($"consume unsearched {options}")).FailedWith(reason);
    }

    [Fact]
    public async Task Keys_and_values_are_shown_searched_and_written_as_integers_UUIDs_or_hex()
    {
        const string Uuid = "00112233-4455-6677-8899-aabbccddeeff";
        await Task.WhenAll(broker.CreateAsync("typed-keys"), broker.CreateAsync("typed-copy"));
        await broker.RunAsync("produce typed-keys --key-separator = --key-as int32 --value-as uuid", $"-2={Uuid}\n");
        await broker.RunAsync("produce typed-keys --key 42 --key-as int64 --value-as hex", "00ff10\n");
        (await broker.TryAsync("produce typed-keys --value-as int16", "70000")).FailedWith("70000 is no int16");
        string[] stored = ["FFFFFFFE 00112233445566778899AABBCCDDEEFF", "000000000000002A 00FF10"];
        Assert.Equal(stored, Hex("typed-keys"));

        Assert.Equal([Uuid, "hex:00ff10"], (await broker.RunAsync("consume typed-keys --value-as uuid")).Lines);
        Assert.Equal(
            ["00ff10"],
            (await broker.RunAsync("consume typed-keys --key-as int --key 42 --value-as hex")).Lines
        );
        Assert.Contains(" -2 ", (await broker.RunAsync("consume typed-keys --key-as int -o table")).Rows[1]);
        var json = await broker.RunAsync("consume typed-keys --key-as int --value-as uuid -o json");
        Assert.Contains("\"key\":\"-2\"", Encoding.UTF8.GetString(json.Bytes));
        (await broker.TryAsync("produce typed-copy -i json", json.Bytes)).Succeeded();
        Assert.Equal(stored, Hex("typed-copy"));

        IEnumerable<string> Hex(string topic) =>
            broker
                .Read(topic)
                .Select(r => $"{Convert.ToHexString(r.Message.Key!)} {Convert.ToHexString(r.Message.Value!)}");
    }
}
