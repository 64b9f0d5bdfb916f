using System.Xml.Linq;

namespace FlyMQ.Queues.Tests;

public sealed class PackageTests
{
    /// <summary>A line of <c>public-api.txt</c> is a promise: it may be added, and never changed or removed.</summary>
    [Fact]
    public void The_public_types_and_members_are_those_of_the_list()
    {
        var path = Path.Combine(Repository.Root, "tests/FlyMQ.Queues.Tests/public-api.txt");
        var today = PublicApi
            .Of("FlyMQ.Queues")
            .SelectMany(type => type.Value.Select(member => $"{type.Key}: {member}").Prepend(type.Key))
            .ToList();
        var promised = File.ReadAllLines(path);

        Assert.Empty(promised.Except(today));
        var added = today.Except(promised).ToList();
        Assert.True(added.Count == 0, $"Add these to {path}:\n{string.Join('\n', added)}");
    }

    [Fact]
    public void The_package_declares_the_dependencies_of_the_assemblies_that_it_carries()
    {
        string[] carried = ["FlyMQ.Base", "FlyMQ.Client", "FlyMQ.Protocol", "FlyMQ.Records"];

        Assert.Empty(carried.SelectMany(PackagesOf).Except(PackagesOf("FlyMQ.Queues")));
        Assert.Contains("Snappier", carried.SelectMany(PackagesOf));
    }

    private static IEnumerable<string> PackagesOf(string project) =>
        XDocument
            .Load(Path.Combine(Repository.Root, "src", project, $"{project}.csproj"))
            .Descendants("PackageReference")
            .Attributes("Include")
            .Select(name => name.Value);
}
