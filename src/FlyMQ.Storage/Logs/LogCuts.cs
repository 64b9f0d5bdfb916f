using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Changes to the ends of logs that need a checkpoint before anything is appended again. A change of leader can ask for
/// thousands at once, so those that wait together share one checkpoint. Any thread asks; the settler does the work.
/// </summary>
internal sealed class LogCuts(LogStore store)
{
    private readonly ConcurrentQueue<Cut> _waiting = new();

    /// <param name="log">Left alone if it has been deleted meanwhile.</param>
    /// <param name="begin">Changes the log in memory.</param>
    /// <remarks>After any exception the files may differ from the log in memory.</remarks>
    public async Task RunAsync(PartitionLog log, Func<CutFiles> begin)
    {
        var cut = new Cut(log, begin);
        _waiting.Enqueue(cut);
        await store.OnSettlerAsync(RunWaiting).ConfigureAwait(false);
        if (cut.Failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    private void RunWaiting()
    {
        List<Cut> cuts = [];
        while (_waiting.TryDequeue(out var cut))
        {
            cuts.Add(cut);
        }

        try
        {
            var begun = cuts.Where(cut => !cut.Log.State.IsDeleted).Select(cut => cut.Begin()).ToList();
            if (begun.Exists(files => files.NeedsCheckpoint))
            {
                store.RequireWholeCheckpoint();
            }

            begun.ForEach(files => files.Apply());
        }
        catch (Exception e)
        {
            cuts.ForEach(cut => cut.Failure = e);
        }
    }

    private sealed record Cut(PartitionLog Log, Func<CutFiles> Begin)
    {
        public Exception? Failure { get; set; }
    }
}

/// <summary>What is left to do to a log's files once the log has changed in memory.</summary>
/// <param name="NeedsCheckpoint">A checkpoint has to be written before <paramref name="Apply"/> runs.</param>
internal readonly record struct CutFiles(bool NeedsCheckpoint, Action Apply);
