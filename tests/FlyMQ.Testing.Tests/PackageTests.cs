using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.Json;
using System.Xml.Linq;

namespace FlyMQ.Testing.Tests;

public sealed class PackageTests
{
    /// <summary>A line of <c>public-api.txt</c> is a promise: it may be added, and never changed or removed.</summary>
    [Fact]
    public void The_public_types_and_members_are_those_of_the_list()
    {
        var path = Path.Combine(Repository.Root, "tests/FlyMQ.Testing.Tests/public-api.txt");
        var today = PublicApi
            .Of("FlyMQ.Testing")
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
        var folder = Path.Combine(Repository.Root, "src/FlyMQ.Testing");
        using var locked = JsonDocument.Parse(File.ReadAllText(Path.Combine(folder, "packages.lock.json")));
        var needed = locked
            .RootElement.GetProperty("dependencies")
            .GetProperty("net11.0")
            .EnumerateObject()
            .Where(entry => entry.Value.GetProperty("type").GetString() == "Project")
            .SelectMany(project =>
                project.Value.TryGetProperty("dependencies", out var all)
                    ? all.EnumerateObject().Select(d => d.Name)
                    : []
            )
            // ASP.NET Core's framework has Microsoft.Extensions.
            .Where(name =>
                !name.StartsWith("FlyMQ.", StringComparison.Ordinal)
                && !name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal)
            );
        var declared = XDocument
            .Load(Path.Combine(folder, "FlyMQ.Testing.csproj"))
            .Descendants("PackageReference")
            .Attributes("Include");

        Assert.Equal(needed.Distinct().Order(), declared.Select(name => name.Value).Order());
    }

    /// <summary>The runtime catches SIGINT and SIGTERM in any case, so a running process would not show a handler.</summary>
    [Fact]
    public void No_assembly_of_the_package_uses_signals_or_the_console()
    {
        var assemblies = Directory
            .GetFiles(AppContext.BaseDirectory, "FlyMQ.*.dll")
            .Where(path => Path.GetFileName(path) is not ("FlyMQ.Testing.Tests.dll" or "FlyMQ.TestKit.dll"))
            .ToList();
        Assert.Contains(assemblies, path => Path.GetFileName(path) == "FlyMQ.Hosting.dll");
        foreach (var path in assemblies)
        {
            using var file = new PEReader(File.OpenRead(path));
            var metadata = file.GetMetadataReader();
            var used = metadata.TypeReferences.Select(type =>
                $"{metadata.GetString(metadata.GetTypeReference(type).Name)}"
            );
            // FlyMQ.Base has the program's calls to the system too, such as its standard output.
            var isBase = Path.GetFileName(path) == "FlyMQ.Base.dll";
            string[] banned = isBase ? ["PosixSignalRegistration"] : ["PosixSignalRegistration", "Console"];
            Assert.Empty(used.Intersect(banned).Select(type => $"{type} in {Path.GetFileName(path)}"));
        }
    }
}
