namespace FlyMQ.Cli.Tests;

/// <summary>Commands say what is so, in a user's words.</summary>
[Collection(nameof(SharedBroker))]
public sealed class TrueWordsTests(SharedBroker broker)
{
    [Theory]
    [InlineData("topics purge again-1 -y", "again-1", "There is no record to delete. Nothing changes.")]
    [InlineData("groups reset again-2 --topic again-2 --to latest -y", "again-2", "The offsets are there already.")]
    [InlineData("topics alter again-3 -c retention.ms=2d", "again-3", "has retention.ms=172800000 already.")]
    [InlineData("acls add --principal User:ida --operation Read --topic again-4", "again-4", "exists already.")]
    public async Task A_repeated_command_says_that_it_changes_nothing(string line, string topic, string expected)
    {
        await broker.CreateAsync(topic, 1, "one");

        var (first, second) = (await broker.RunAsync(line), await broker.RunAsync(line));

        Assert.DoesNotContain("Nothing changes.", first.Output, StringComparison.Ordinal);
        Assert.Contains(expected, second.Lines[0], StringComparison.Ordinal);
        Assert.EndsWith("Nothing changes.", second.Lines[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_lag_of_a_group_without_any_place_is_unknown()
    {
        await broker.CreateAsync("vanishing", 1, "one");
        using var consumer = broker.Consumer("placeless");
        consumer.Subscribe("vanishing");
        Assert.NotNull(consumer.Consume(SharedBroker.Patience));
        consumer.Close();
        await broker.RunAsync("topics delete vanishing -y");

        Assert.Contains("unknown", (await broker.RunAsync("groups list --filter placeless")).Rows[1].Split(' '));
    }

    [Theory]
    [InlineData("audit list --cursor x", "", "--cursor does not accept x.")]
    [InlineData("audit list --limit x", "", "--limit accepts")]
    [InlineData("audit tail --lines x", "", "--lines accepts")]
    [InlineData("produce worded --input json", """{"value": "a", "headers": [{"key": 5}]}""", "no record in JSON")]
    [InlineData("produce worded --input json", """{"value": 'a'}""", "double quotes")]
    public async Task A_refusal_has_no_type_and_no_word_of_a_parser(string line, string input, string expected)
    {
        await broker.RunAsync("topics create worded --if-not-exists");

        var refused = (await broker.TryAsync(line, input)).FailedWith(expected);

        Assert.DoesNotMatch(@"isFinalBlock|System\.|of type|invalid start", refused.Error);
    }

    [Fact]
    public async Task The_validation_of_new_schemas_is_switched_off_and_shown()
    {
        await broker.RunAsync("schemas alter lax-value --validate false");
        await broker.RunAsync(
            "schemas register lax-value - --type avro",
            """{"type": "fixed", "name": "a-b", "size": 1}"""
        );

        Assert.Contains((await broker.RunAsync("schemas describe lax-value")).Rows, row =>
            row.StartsWith("validate", StringComparison.OrdinalIgnoreCase)
            && row.Contains(" false", StringComparison.Ordinal)
        );
    }
}
