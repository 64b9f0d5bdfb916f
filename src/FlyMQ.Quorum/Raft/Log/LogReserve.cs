namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// Keeps room in the log's file before it is needed, so that a full disk refuses a command instead of ending the node.
/// </summary>
internal sealed class LogReserve(LogWriter writer)
{
    /// <summary>Only vital commands and a leader's entries may use this much of the room.</summary>
    public const int VitalBytes = 1 << 20;

    /// <summary>The last of the room is for terms and votes.</summary>
    private const int VoteBytes = 16 << 10;

    private const int AheadBytes = VitalBytes + (128 << 10),
        StepBytes = 256 << 10;

    // Commands take room in the order of their arrival. They wait without a thread, because the disk may take long.
    private readonly SemaphoreSlim _queue = new(1);

    /// <summary>Takes what room the disk has, up to the usual amount.</summary>
    public Task FillAsync() => ExtendAsync(0);

    /// <summary>Calls <paramref name="append"/> if the log has room for so many bytes.</summary>
    /// <returns>False when the disk is full.</returns>
    public async ValueTask<bool> TryAsync(long bytes, bool isVital, Action? append = null)
    {
        await _queue.WaitAsync().ConfigureAwait(false);
        try
        {
            await ExtendAsync(bytes).ConfigureAwait(false);
            if (writer.Room - bytes < (isVital ? VoteBytes : VitalBytes))
            {
                return false;
            }

            append?.Invoke();
            return true;
        }
        finally
        {
            _queue.Release();
        }
    }

    private Task ExtendAsync(long bytes) =>
        writer.Room - bytes < AheadBytes ? writer.ReserveAsync(bytes + AheadBytes + StepBytes) : Task.CompletedTask;
}
