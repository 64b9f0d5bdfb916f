using System.Runtime.InteropServices;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Server.Running;

/// <summary>SIGTERM, SIGINT, SIGQUIT and SIGHUP: the first one asks for an end, the second one is it.</summary>
internal sealed class Signals : IDisposable
{
    private readonly TaskCompletionSource<string> _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private readonly Action<int> _end;
    private int _count;

    public Signals()
        : this(Platform.Process.ExitNow, PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGHUP)
    {
    }

    /// <param name="end">Ends the process with a code, at once.</param>
    internal Signals(Action<int> end, params PosixSignal[] signals)
    {
        _end = end;
        _registrations = [.. signals.Select(s => PosixSignalRegistration.Create(s, On))];
    }

    /// <summary>Completes with the first signal's name.</summary>
    public Task<string> Asked => _asked.Task;

    public void Dispose()
    {
        foreach (var registration in _registrations)
        {
            registration.Dispose();
        }
    }

    private void On(PosixSignalContext context)
    {
        context.Cancel = true;
        if (Interlocked.Increment(ref _count) == 1)
        {
            _asked.TrySetResult(context.Signal.ToString());
        }
        else if (context.Signal != PosixSignal.SIGHUP)
        {
            // A terminal that closes sends SIGHUP twice: its shell does, and then the kernel.
            // Not Environment.Exit: that would wait for whatever is being waited for.
            _end(128 + context.Signal switch { PosixSignal.SIGINT => 2, PosixSignal.SIGQUIT => 3, _ => 15 });
        }
    }
}
