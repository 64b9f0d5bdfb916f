using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Growth;

/// <summary>Builds the broker of an earlier commit, and keeps it in <c>artifacts/earlier/</c>.</summary>
internal static class EarlierBuild
{
    /// <returns>The broker's program. The test is skipped if the clone lacks the commit.</returns>
    public static async Task<string> OfAsync(string commit)
    {
        var (root, built) = (BrokerBinary.InRepository(""), BrokerBinary.InRepository($"artifacts/earlier/{commit}"));
        if (!Directory.Exists(built))
        {
            var (code, error) = await RunAsync("env", "git", "-C", root, "cat-file", "-e", $"{commit}^{{commit}}");
            Assert.SkipWhen(code != 0, $"The commit {commit} is not in this clone: {error}");
            var source = Directory.CreateDirectory($"{built}-source").FullName;
            var (archive, project) = (Path.Combine(source, "source.tar"), Path.Combine(source, "src/FlyMQ.Server"));
            await RequireAsync("git", "-C", root, "archive", "--output", archive, commit);
            await RequireAsync("tar", "-xf", archive, "-C", source);
            // The commit may ask for an older .NET. This SDK builds it, and this runtime runs it.
            File.Delete(Path.Combine(source, "global.json"));
            await RequireAsync(
                "dotnet",
                "msbuild",
                project,
                "-restore",
                "-p:Configuration=Release;RunAnalyzers=false;NuGetAudit=false;RestoreLockedMode=false",
                "-p:RollForward=Major;TreatWarningsAsErrors=false",
                "-v:quiet",
                "-nodeReuse:false"
            );
            Directory.Move(Directory.GetDirectories(Path.Combine(project, "bin/Release")).Single(), built);
            Directory.Delete(source, recursive: true);
        }

        return Path.Combine(built, "flymq");
    }

    private static async Task RequireAsync(string program, params string[] arguments)
    {
        var (code, said) = await RunAsync(program, arguments);
        Assert.True(code == 0, $"{program} {string.Join(' ', arguments)} ended with {code}:\n{said}");
    }

    private static async Task<(int Code, string Said)> RunAsync(string program, params string[] arguments)
    {
        using var command = new Command(program, arguments);
        var (code, output, error) = await command.Ended.WaitAsync(TestContext.Current.CancellationToken);
        return (code, output + error);
    }
}
