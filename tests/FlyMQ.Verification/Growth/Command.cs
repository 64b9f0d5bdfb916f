using System.Diagnostics;

namespace FlyMQ.Verification.Growth;

/// <summary>A program that runs. Disposing ends it.</summary>
internal sealed class Command : IDisposable
{
    private readonly Process _process;

    public Command(string program, IEnumerable<string> arguments, string? input = null)
    {
        _process = Process.Start(
            new ProcessStartInfo(program, arguments)
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                RedirectStandardInput = input is not null,
            }
        )!;
        if (input is not null)
        {
            _process.StandardInput.WriteLine(input);
            _process.StandardInput.Close();
        }

        Ended = EndAsync();
    }

    public Task<(int Code, string Output, string Error)> Ended { get; }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        Ended.Wait();
        _process.Dispose();
    }

    private async Task<(int, string, string)> EndAsync()
    {
        var (output, error) = await _process.ReadAllTextAsync();
        await _process.WaitForExitAsync();
        return (_process.ExitCode, output, error);
    }
}
