using System.Diagnostics;

namespace FlyMQ.Cli.Terminals;

/// <summary>A line on standard error that says how far long work has come. Only terminals get it.</summary>
/// <param name="delay">Work that ends sooner shows nothing.</param>
internal sealed class ProgressLine(Terminal terminal, TimeSpan delay) : IDisposable
{
    public static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(500);

    private const string EraseLine = "\r\e[K";
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private TimeSpan _due = delay;
    private bool _isShown;

    public void Report(string text)
    {
        if (!terminal.IsErrorTerminal || !terminal.UnderstandsEscapes || _clock.Elapsed < _due)
        {
            return;
        }

        // A line that wraps could not be erased.
        var safe = SafeText.Of(text);
        terminal.Error.Write(EraseLine + safe[..Math.Clamp(terminal.Size().Width - 1, 0, safe.Length)]);
        (_isShown, _due) = (true, _clock.Elapsed + Interval);
    }

    /// <summary>Erases the line, so that other output can take its place.</summary>
    public void Clear()
    {
        if (_isShown)
        {
            terminal.Error.Write(EraseLine);
            _isShown = false;
        }
    }

    public void Dispose() => Clear();
}
