using System.CommandLine;
using System.Text;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Records;

namespace FlyMQ.Cli.Tests;

/// <summary>Command lines, their help and completion, and lines of JSON.</summary>
[Collection(nameof(SharedBroker))]
public sealed class InputTests(SharedBroker broker)
{
    [Theory]
    [InlineData("topics create", "See: flymq-cli topics create --help")]
    [InlineData("topics create --dryrun", "There is no option --dryrun")]
    [InlineData("topics create a --partitions 0", "a whole number from 1")]
    [InlineData("topics create a --partitions", "--partitions")]
    [InlineData("topics create a --config a", "name=value")]
    [InlineData("topics alter a", "Say what to change")]
    [InlineData("topics alter a -c k=1 --delete-config k", "k is given twice")]
    [InlineData("topics purge a --before -1 --yes", "--before does not accept -1")]
    [InlineData("topics purge a --partition '' --yes", "--partition does not accept")]
    [InlineData("topics purge a --before 1767225600000 --yes", "a time like 2026-01-01T00:00:00Z")]
    [InlineData("topics list -o xml", "xml")]
    [InlineData("consume a --from 02.01.2026", "a time like 2026-01-01T00:00:00Z")]
    [InlineData("consume a --follow --newest-first", "--follow goes neither")]
    [InlineData("groups reset a --yes", "either --to or --shift")]
    [InlineData("groups reset a --to +5 --yes", "--to does not accept +5")]
    [InlineData("groups reset a --to 0 --topic a: --yes", "like orders or orders:0,2")]
    [InlineData("acls add --principal a --topic a", "Name an --operation")]
    [InlineData("acls add --principal user:a --deny --operation Read --topic a", "with a capital U")]
    [InlineData("acls add --principal a,b --operation Read --topic a", "one for each user")]
    [InlineData("acls add --principal a --operation Read --topic pay*", "Use --prefixed")]
    [InlineData("acls delete --yes", "Say which rules")]
    [InlineData("quotas set --for user=a producer_byte_rate=NaN", "Write a number")]
    public async Task A_mistake_is_answered_with_what_to_do(string line, string advice) =>
        Assert.Empty((await broker.TryAsync(line)).FailedWith(advice).Bytes);

    [Theory]
    [InlineData("[]", "no \"value\"")]
    [InlineData("""{"value": "a", "id": 1}""", "no field \"id\"")]
    [InlineData("""{"value": "a", "value": "b"}""", "no record in JSON")]
    [InlineData("""{"value": "\uD800"}""", "no record in JSON")]
    [InlineData("""{"value": "!", "value_encoding": "base64"}""", "no record in JSON")]
    [InlineData("""{"value": "a", "partition": 1.5}""", "no record in JSON")]
    [InlineData("""{"value": "a", "headers": [{}]}""", "no record in JSON")]
    [InlineData("""{"value": "a", "truncated": true}""", "was cut")]
    public void A_line_that_is_no_whole_record_is_refused(string line, string reason) =>
        Assert.Contains(
            reason,
            Assert.Throws<InvalidDataException>(() => JsonRecord.Parse(Encoding.UTF8.GetBytes(line))).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task The_data_folder_of_a_node_names_its_address_and_password()
    {
        var folder = Path.Combine(broker.Folder, "node");
        Directory.CreateDirectory(Path.Combine(folder, "audit"));
        await File.WriteAllTextAsync(Path.Combine(folder, "admin-url"), broker.Url);
        await File.WriteAllTextAsync(Path.Combine(folder, "admin-password"), SharedBroker.Password);
        (await CliRun.OfAsync(["topics", "create", "found", "--data-dir", folder], Stream.Null)).Succeeded();
        Assert.Equal(1, broker.PartitionsOf("found"));
    }

    [Fact]
    public async Task Every_command_has_help_and_is_in_the_reference()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "cli.md"));
        var commands = CommandLine
            .Root.Subcommands.SelectMany(command => (Command[])[command, .. command.Subcommands])
            .OfType<ApiCommand>()
            .ToList();
        Assert.Contains(commands, command => command.FullName == "flymq-cli topics list");
        foreach (var name in commands.Select(command => command.FullName["flymq-cli ".Length..]))
        {
            Assert.Contains($"`{name}", page, StringComparison.Ordinal);
            Assert.Contains("--output", (await broker.RunAsync($"{name} --help")).Output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Completion_offers_commands_options_and_the_brokers_names()
    {
        await broker.CreateAsync("completed");
        Assert.Contains("topics", await SuggestAsync("topi"));
        Assert.Contains("--partitions", await SuggestAsync("topics create a --par"));
        Assert.Equal(
            ["completed"],
            await SuggestAsync($"--url {broker.Url} --password \"{SharedBroker.Password}\" consume complet")
        );
        Assert.Contains(
            "complete -o default -F _flymq_cli flymq-cli",
            (await broker.RunAsync("completion bash")).Lines
        );

        static async Task<string[]> SuggestAsync(string line) =>
            (await CliRun.OfAsync([$"[suggest:{line.Length}]", line], Stream.Null)).Succeeded().Lines;
    }
}
