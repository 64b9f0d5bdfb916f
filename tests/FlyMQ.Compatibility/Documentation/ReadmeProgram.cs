using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Documentation;

/// <summary>The README's C# program, saved and run as the README says.</summary>
[Trait("long", "clients")]
public sealed partial class ReadmeProgram
{
    [Fact]
    public async Task The_program_of_the_README_writes_a_record_and_reads_it()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var readme = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "README.md"), TestContext.Current.CancellationToken);
        var program = Program().Match(readme).Groups["code"].Value;
        Assert.Contains("localhost:9092", program, StringComparison.Ordinal);

        await using var broker = await BrokerProcess.StartAsync();
        var folder = Directory.CreateTempSubdirectory("flymq-readme-");
        try
        {
            await File.WriteAllTextAsync(
                Path.Combine(folder.FullName, "hello.cs"), program.Replace("localhost:9092", broker.Address, StringComparison.Ordinal), TestContext.Current.CancellationToken);
            var run = await ProgramRun.OfAsync("dotnet", ["run", "hello.cs"], limit: TimeSpan.FromMinutes(4), folder: folder.FullName);
            Assert.Equal(["written to hello-csharp [[0]] @0", "world: hello"], run.Succeeded().Lines);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [GeneratedRegex("```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Program();
}
