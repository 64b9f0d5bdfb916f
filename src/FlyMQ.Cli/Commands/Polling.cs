using System.Diagnostics;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Commands;

/// <summary>Waits for the cluster through restarts and elections, and says on standard error what it waits for.</summary>
internal sealed class Polling(Invocation run) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500),
        LogInterval = TimeSpan.FromSeconds(10);

    private readonly ProgressLine _line = new(run.Terminal, TimeSpan.Zero);
    private readonly Stopwatch _sinceLogged = Stopwatch.StartNew();
    private string? _told;

    /// <param name="ask">A request that may be repeated.</param>
    /// <param name="mayRepeat">Null to repeat it without end.</param>
    public async Task<T> AskAsync<T>(Func<Task<T>> ask, Func<bool>? mayRepeat = null)
    {
        while (true)
        {
            try
            {
                return await ask();
            }
            catch (ApiException error) when (error.IsTransient && mayRepeat?.Invoke() != false)
            {
                Tell($"Trying again. {error.Message}");
                await PauseAsync();
            }
        }
    }

    public Task PauseAsync() => Task.Delay(Pause, run.Cancellation);

    /// <summary>Writes a line that stays, unless it was the last one.</summary>
    public void Tell(string text)
    {
        if (text != _told)
        {
            _line.Clear();
            run.Terminal.Tell(_told = text);
        }
    }

    /// <summary>A terminal gets one line that changes, and a log a line now and then.</summary>
    public void Report(string progress)
    {
        _line.Report(progress);
        if (
            run.Terminal is not { IsErrorTerminal: true, UnderstandsEscapes: true }
            && _sinceLogged.Elapsed > LogInterval
        )
        {
            run.Terminal.Tell(progress);
            _sinceLogged.Restart();
        }
    }

    public void Dispose() => _line.Dispose();
}
