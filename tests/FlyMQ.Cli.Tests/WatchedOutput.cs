using System.Text;

namespace FlyMQ.Cli.Tests;

/// <summary>The output of a command that is still running.</summary>
public sealed class WatchedOutput : MemoryStream
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _written = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Makes it a pipe whose reader has ended.</summary>
    public bool IsClosed { get; init; }

    public override void Write(byte[] buffer, int offset, int count)
    {
        const int BrokenPipe = 32;
        if (IsClosed)
        {
            throw new IOException("Broken pipe", BrokenPipe);
        }

        lock (_gate)
        {
            base.Write(buffer, offset, count);
            _written.SetResult();
            _written = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Waits until the output has a text. Fails if the command ends first.</summary>
    public async Task AwaitAsync(string text, Task<CliRun> running)
    {
        while (true)
        {
            Task written;
            lock (_gate)
            {
                if (Encoding.UTF8.GetString(ToArray()).Contains(text, StringComparison.Ordinal))
                {
                    return;
                }

                written = _written.Task;
            }

            if (await Task.WhenAny(written, running).WaitAsync(SharedBroker.Patience) == running)
            {
                Assert.Fail($"The command has ended without \"{text}\": {await running}");
            }
        }
    }
}
