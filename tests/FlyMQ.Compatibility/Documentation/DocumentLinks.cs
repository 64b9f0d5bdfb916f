using System.Text.RegularExpressions;

namespace FlyMQ.Compatibility.Documentation;

/// <summary>The documents link to many source files and to each other's headings, and both move.</summary>
public sealed partial class DocumentLinks
{
    private static readonly string Root = Repository.Root;

    /// <summary>Each link's page and text, the full path of its target, and its anchor or nothing.</summary>
    private static List<(string Link, string File, string Anchor)> Links =>
        [
            .. from document in Directory
                .GetFiles(Root, "*.md")
                .Concat(Directory.GetFiles(Path.Combine(Root, "docs"), "*.md", SearchOption.AllDirectories))
            from link in Link().Matches(File.ReadAllText(document))
            let path = link.Groups["path"].Value
            select (
                $"{Path.GetRelativePath(Root, document)}: {link.Value[1..]}",
                path.Length == 0 ? document : Path.GetFullPath(path, Path.GetDirectoryName(document)!),
                link.Groups["anchor"].Value
            ),
        ];

    [Fact]
    public void Every_link_to_a_file_of_the_project_leads_to_one()
    {
        Assert.Contains(("README.md: (ARCHITECTURE.md)", Path.Combine(Root, "ARCHITECTURE.md"), ""), Links);
        Assert.Equal("", string.Join('\n', Links.Where(link => !Path.Exists(link.File)).Select(link => link.Link)));
    }

    [Fact]
    public void Every_anchor_names_a_heading()
    {
        var pages = Links.Where(link => link.Anchor.Length > 0 && File.Exists(link.File)).ToLookup(link => link.File);
        var broken =
            from page in pages
            let anchors = AnchorsOf(File.ReadAllText(page.Key))
            from link in page
            where !anchors.Contains(link.Anchor)
            select link.Link;

        Assert.NotEmpty(pages[Path.Combine(Root, "docs", "operations.md")]);
        Assert.Equal("", string.Join('\n', broken));
    }

    [Fact]
    public void Anchors_are_made_as_GitHub_makes_them() =>
        Assert.Equal(
            ["kafkas-tools", "observabilitymetrics", "see-this_one", "kafkas-tools-1"],
            AnchorsOf(
                "# Kafka's tools\n## `observability.metrics`\n```sh\n# a comment\n```\n## See [this_one](a.md)\n# Kafka's tools"
            )
        );

    private static List<string> AnchorsOf(string page)
    {
        List<string> names =
        [
            .. from heading in Heading().Matches(CodeBlock().Replace(page, ""))
            select Dropped().Replace(heading.Groups[1].Value.Trim(), "").ToLowerInvariant().Replace(' ', '-'),
        ];
        return [.. names.Select((name, i) => names.Take(i).Count(name.Equals) is > 0 and var n ? $"{name}-{n}" : name)];
    }

    // A target with a colon is a URL.
    [GeneratedRegex(@"\]\((?<path>[^\s:#)]*)(#(?<anchor>[^)]*))?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    // The target of a link, and punctuation.
    [GeneratedRegex(@"\]\([^)]*\)|[^\w\- ]")]
    private static partial Regex Dropped();
}
