using System.Xml.Linq;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Packages;

/// <summary>FlyMQ.Aspire.Hosting in a new app host. It runs alone, because packing may rebuild the broker.</summary>
[Trait("long", "aspire")]
[Collection(nameof(InstalledPackages))]
public sealed class AspirePackage
{
    [Fact]
    public Task An_app_host_serves_a_client_and_fills_the_dashboard() =>
        PrivateMachine.RunAsync("aspire", PackAsync, "/usr/bin/python3", "openssl", "pgrep");

    private static async Task<string> PackAsync(DirectoryInfo folder)
    {
        var root = Repository.Root;
        var version = XDocument
            .Load(Path.Combine(root, "Directory.Packages.props"))
            .Descendants("PackageVersion")
            .Single(package => (string?)package.Attribute("Include") == "Aspire.Hosting")
            .Attribute("Version")!
            .Value;

        // The private machine has only the packages that this one has restored. Aspire's CLI brings the orchestrator and the dashboard.
        var host = Path.Combine(folder.CreateSubdirectory("host").FullName, "host.csproj");
        await File.WriteAllTextAsync(
            host,
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Aspire.Hosting.AppHost;Aspire.Hosting.Dotnet" Version="{version}" />
                <PackageDownload Include="Aspire.Cli;Aspire.Cli.$(NETCoreSdkPortableRuntimeIdentifier)" Version="[{version}]" />
              </ItemGroup>
            </Project>
            """
        );
        await DotnetAsync("restore", host);

        if (PrivateMachine.ReadyPackages is { } ready)
        {
            return ready;
        }

        var packages = folder.CreateSubdirectory("packages").FullName;
        await DotnetAsync("pack", Path.Combine(root, "src/FlyMQ.Aspire.Hosting"), "-c", "Release", "-o", packages);
        return packages;
    }

    private static async Task DotnetAsync(params string[] arguments) =>
        (
            await ProgramRun.OfAsync(
                "dotnet",
                [.. arguments, "--disable-build-servers"],
                limit: TimeSpan.FromMinutes(20)
            )
        ).Succeeded();
}
