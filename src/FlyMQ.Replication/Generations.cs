using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;

namespace FlyMQ.Replication;

/// <summary>The loop that drives <see cref="GenerationUpkeep"/>: at intervals, and whenever a replica waits for it.</summary>
/// <param name="pause">The least time between two generations.</param>
public sealed class Generations(
    GenerationUpkeep upkeep,
    IMetadataQuorum metadata,
    TimeSpan interval,
    TimeSpan pause,
    TimeProvider time,
    ReplicationEvents events
)
{
    private readonly Signal _awaited = new(time);
    private string? _failure;

    /// <summary>Any thread.</summary>
    public void AdvanceSoon() => _awaited.Set();

    /// <param name="threads">May wait for the disk.</param>
    public async Task RunAsync(long brokerEpoch, WorkThreads threads, CancellationToken ending)
    {
        while (true)
        {
            await _awaited.WaitAsync(interval, ending).ConfigureAwait(false);
            await threads.EnterAsync();
            if (!await TryAdvanceAsync(brokerEpoch, ending).ConfigureAwait(false))
            {
                AdvanceSoon();
            }

            await Task.Delay(pause, time, ending).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryAdvanceAsync(long brokerEpoch, CancellationToken ending)
    {
        try
        {
            var command = upkeep.Begin(brokerEpoch);
            _failure = null;
            if (await metadata.ProposeAsync(command, ending).ConfigureAwait(false) is { IsOk: false } refusal)
            {
                events.GenerationNotCommitted(refusal.Message ?? refusal.Error.ToString());
                return false;
            }

            upkeep.Confirm();
            return true;
        }
        catch (IOException e)
        {
            if (Interlocked.Exchange(ref _failure, e.Message) is null)
            {
                events.GenerationNotStored(e.Message);
            }

            return false;
        }
    }
}
