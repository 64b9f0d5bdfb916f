using System.Text.RegularExpressions;

namespace FlyMQ.Broker.Tests;

/// <summary>Holds the projects, and the folders of the two largest, to their tables in ARCHITECTURE.md.</summary>
public sealed partial class LayerTests
{
    private const string Root = "(root)";

    [Fact]
    public void No_project_references_a_higher_one_or_shows_its_internals_to_another()
    {
        var ranks = Ranks("project");
        var folders = Directory.GetDirectories(InRepository("src"));
        foreach (var path in folders.SelectMany(folder => Directory.GetFiles(folder, "*.csproj")))
        {
            var name = Path.GetFileNameWithoutExtension(path)["FlyMQ.".Length..];
            var text = File.ReadAllText(path);
            Assert.DoesNotContain(Captured(Reference(), text), other => ranks[other] < ranks[name]);
            Assert.All(Captured(Friend(), text), friend =>
                Assert.True(Directory.Exists(InRepository($"tests/{friend}")), $"{friend} sees into {name}.")
            );
        }
    }

    [Theory]
    [InlineData("FlyMQ.Broker")]
    [InlineData("FlyMQ.Admin")]
    public void No_using_points_to_a_higher_folder(string project)
    {
        var (folder, ranks) = (InRepository($"src/{project}"), Ranks($"folder of {project}"));
        var violations =
            from file in Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
            let path = Path.GetRelativePath(folder, file)
            let own = path.Contains('/') ? path.Split('/')[0] : Root
            where own is not ("bin" or "obj")
            from used in Captured(Using(), File.ReadAllText(file))
            where used.StartsWith($"{project}.", StringComparison.Ordinal)
            where ranks.GetValueOrDefault(used.Split('.')[2], int.MaxValue) < ranks[own]
            select $"{path} uses {used}";

        Assert.Equal("", string.Join('\n', violations));
    }

    private static Dictionary<string, int> Ranks(string heading) =>
        File.ReadLines(InRepository("ARCHITECTURE.md"))
            .SkipWhile(line => !line.StartsWith($"| {heading} |", StringComparison.Ordinal))
            .Skip(2)
            .TakeWhile(line => line.StartsWith('|'))
            .SelectMany((line, rank) => line.Split('|')[1].Split(',').Select(name => (name.Trim(), rank)))
            .ToDictionary();

    private static string InRepository(string path) => Path.Combine(Repository.Root, path);

    private static IEnumerable<string> Captured(Regex pattern, string text) =>
        pattern.Matches(text).Select(match => match.Groups[1].Value);

    [GeneratedRegex(@"^using (?:static )?(FlyMQ\.[\w.]*);", RegexOptions.Multiline)]
    private static partial Regex Using();

    [GeneratedRegex(@"\.\./FlyMQ\.([\w.]+)/FlyMQ\.[\w.]+\.csproj")]
    private static partial Regex Reference();

    [GeneratedRegex("InternalsVisibleTo Include=\"([^\"]+)")]
    private static partial Regex Friend();
}
