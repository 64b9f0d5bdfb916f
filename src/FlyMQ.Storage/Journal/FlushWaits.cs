namespace FlyMQ.Storage.Journal;

/// <summary>The tasks that complete when a record is flushed. Under the journal's lock. Whoever awaits one goes on elsewhere, without the lock.</summary>
internal sealed class FlushWaits
{
    private readonly List<(long Sequence, bool WaitsForRoom, TaskCompletionSource<bool> Flushed)> _waiting = [];

    public Task<bool> Add(long sequence, bool waitsForRoom)
    {
        var flushed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Add((sequence, waitsForRoom, flushed));
        return flushed.Task;
    }

    /// <summary>Everything up to a record is flushed.</summary>
    public void Complete(long sequence)
    {
        for (var i = _waiting.Count - 1; i >= 0; i--)
        {
            if (_waiting[i].Sequence <= sequence)
            {
                _waiting[i].Flushed.SetResult(true);
                _waiting.RemoveAt(i);
            }
        }
    }

    /// <summary>The journal has found no room. Ends the waits of callers that do not wait for any.</summary>
    public void LacksRoom()
    {
        _waiting.FindAll(w => !w.WaitsForRoom).ForEach(w => w.Flushed.SetResult(false));
        _waiting.RemoveAll(w => !w.WaitsForRoom);
    }

    /// <summary>Nothing more will be flushed.</summary>
    public void Fail(string reason, Exception? cause = null)
    {
        _waiting.ForEach(w => w.Flushed.SetException(new IOException(reason, cause)));
        _waiting.Clear();
    }
}
