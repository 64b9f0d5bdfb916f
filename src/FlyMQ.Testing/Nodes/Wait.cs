namespace FlyMQ.Testing.Nodes;

/// <summary>The time that one call of a user may take, and what the call is waiting for.</summary>
internal sealed class Wait(CancellationToken token)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    public CancellationToken Token => token;

    /// <summary>A sentence for the message of a timeout.</summary>
    public string Reason { get; set; } = "The broker has not answered.";

    /// <param name="obstacle">Returns what is missing as a sentence, or null if nothing is.</param>
    public Task UntilAsync(Func<string?> obstacle) => UntilAsync(() => Task.FromResult(obstacle()));

    /// <inheritdoc cref="UntilAsync(Func{string})"/>
    public async Task UntilAsync(Func<Task<string?>> obstacle)
    {
        while (await RetryAsync(obstacle) is { } reason)
        {
            Reason = reason;
            await Task.Delay(Pause, token);
        }
    }

    /// <summary>Repeats a step while it throws <see cref="NotYetException"/>.</summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> step)
    {
        while (true)
        {
            token.ThrowIfCancellationRequested();
            try
            {
                return await step();
            }
            catch (NotYetException notYet)
            {
                Reason = notYet.Message;
            }

            await Task.Delay(Pause, token);
        }
    }
}
