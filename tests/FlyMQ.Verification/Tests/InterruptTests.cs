using System.Diagnostics;
using System.Globalization;

namespace FlyMQ.Verification.Tests;

/// <summary>The soak as people run it, in a process of its own, and ended before its time.</summary>
[Trait("needs", "processes")]
[Trait("long", "kills")]
public sealed class InterruptTests : IDisposable
{
    private readonly string _temporary = Directory.CreateTempSubdirectory("flymq-interrupt-").FullName;

    public void Dispose() => Directory.Delete(_temporary, recursive: true);

    /// <param name="signal">A terminal sends INT to all processes in the foreground, a service manager TERM to one.</param>
    /// <param name="toGroup">Whether the whole process group gets it.</param>
    [Theory, InlineData("INT", true), InlineData("TERM", false)]
    public async Task Interrupted_soak_sums_up_and_leaves_neither_a_process_nor_a_file(string signal, bool toGroup)
    {
        // A shell starts its background jobs with INT ignored, and a process inherits that from this one.
        var start = new ProcessStartInfo("setsid", ["env", "--default-signal", Environment.ProcessPath!, "soak", "600", "--topics", "5", "--producers", "2"]) { RedirectStandardOutput = true };
        start.Environment["TMPDIR"] = _temporary;
        using var soak = Process.Start(start)!;
        using var ended = TestContext.Current.CancellationToken.Register(() => soak.Kill(entireProcessTree: true));
        var output = soak.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        while (!soak.HasExited && !Directory.EnumerateFiles(_temporary, "*.log", SearchOption.AllDirectories).Any(f => Path.GetFileName(f) != "broker.log" && new FileInfo(f).Length > 0))
        {
            await Task.Delay(50, TestContext.Current.CancellationToken);
        }

        var target = (toGroup ? -soak.Id : soak.Id).ToString(CultureInfo.InvariantCulture);
        using var kill = Process.Start("kill", ["-s", signal, "--", target]);
        await soak.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Contains("records acknowledged", await output, StringComparison.Ordinal);
        Assert.Equal(0, soak.ExitCode);
        Assert.Empty(Directory.GetFileSystemEntries(_temporary));
        Assert.DoesNotContain(Directory.GetDirectories("/proc"), UsesOurFolder);
    }

    private bool UsesOurFolder(string process)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline")).Contains(_temporary, StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Not a process, or one that has ended.
            return false;
        }
    }
}
