using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>
/// Holds the messages between nodes to <c>tests/releases/nodes.txt</c>. During an upgrade two releases exchange them.
/// </summary>
public sealed class NodeBytesTests
{
    private const string NoBytes = "-";

    private static readonly Dictionary<string, MessageSample> Samples = MessageSample.All.ToDictionary(sample =>
        sample.Key
    );

    /// <summary>A line has the API's number and name, the sample's name, and its bytes.</summary>
    private static readonly ILookup<string, string> Golden = File.ReadLines(
            Path.Combine(Repository.Root, "tests", "releases", "nodes.txt")
        )
        .Where(line => line is not ([] or ['#', ..]))
        .Select(line => line.Split(' '))
        .ToLookup(words => string.Join(' ', words[..3]), words => words[3] == NoBytes ? "" : words[3]);

    [Fact]
    public void Every_kind_of_request_has_golden_bytes_for_itself_and_for_its_answer()
    {
        var lacking =
            from api in Enum.GetValues<NodeApi>()
            from side in new[] { MessageSample.Request, MessageSample.Answer }
            let key = $"{(short)api} {api} {side}"
            where !Golden.Any(lines => lines.Key.StartsWith(key, StringComparison.Ordinal))
            select key;

        AssertNone("These need a sample, and its line in nodes.txt", lacking);
    }

    [Fact]
    public void Every_message_is_written_as_its_last_line_says()
    {
        var changed =
            from sample in Samples.Values
            let written = Convert.ToHexStringLower(sample.Write())
            where Golden[sample.Key].LastOrDefault() != written
            select $"{sample.Key} {(written == "" ? NoBytes : written)}";

        AssertNone("If these messages are new, or fields were appended, add their lines to nodes.txt", changed);
    }

    [Fact]
    public void Every_line_reads_back_and_only_appended_fields_differ_from_it()
    {
        AssertNone("These lines have lost their sample", Golden.Select(lines => lines.Key).Except(Samples.Keys));
        foreach (var (sample, line) in Golden.SelectMany(lines => lines.Select(line => (Samples[lines.Key], line))))
        {
            foreach (var bytes in new[] { sample.Write(), sample.Rewrite(Convert.FromHexString(line)) })
            {
                var today = Convert.ToHexStringLower(bytes);
                var compared = sample.MayGrow && today.Length > line.Length ? today[..line.Length] : today;
                Assert.True(line == compared, $"{sample.Key} was\n{line}\nand is\n{today}");
            }
        }
    }

    private static void AssertNone(string problem, IEnumerable<string> lines)
    {
        var text = string.Join('\n', lines);
        Assert.True(text == "", $"{problem}:\n{text}");
    }
}
