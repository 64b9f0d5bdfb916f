using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;

namespace FlyMQ.Compatibility.Documentation;

/// <summary>The documents link to many source files, and files move.</summary>
public sealed partial class DocumentLinks
{
    [Fact]
    public void Every_link_to_a_file_of_the_project_leads_to_one()
    {
        var root = SuiteEnvironment.RepositoryRoot;
        var documents = Directory.GetFiles(root, "*.md").Concat(Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories));
        var links = documents.SelectMany(document => Link().Matches(File.ReadAllText(document)).Select(link => (Document: document, Target: link.Groups["path"].Value))).ToList();

        Assert.Contains((Path.Combine(root, "README.md"), "ARCHITECTURE.md"), links);
        Assert.DoesNotContain(links, link => !Path.Exists(Path.Combine(Path.GetDirectoryName(link.Document)!, link.Target)));
    }

    // A target with a colon is a URL.
    [GeneratedRegex(@"\]\((?<path>[^\s:#)]+)(#[^)]*)?\)")]
    private static partial Regex Link();
}
