using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security.Audit;

namespace FlyMQ.Hosting.Composition;

/// <summary>Keeps the last signed line of this node's audit trail in the metadata log, so that a later start notices a trail that was cut.</summary>
internal sealed class AuditHeads(IMetadataQuorum metadata, int nodeId, AuditHeadEvents events)
{
    private readonly Lock _gate = new();
    private ChainHead _newest = ChainHead.Start;
    private Task _keeping = Task.CompletedTask;

    /// <summary>The head that the cluster remembers.</summary>
    public ChainHead Known => metadata.Image.AuditHeads.GetValueOrDefault(nodeId) is { } head ? new ChainHead(head.Seq, head.Hash) : ChainHead.Start;

    /// <summary>Called by the trail's thread after each signature. Does not wait for the metadata log: one command is under way at a time, and the next one has the newest head.</summary>
    public void Keep(ChainHead signed)
    {
        lock (_gate)
        {
            _newest = signed;
            if (_keeping.IsCompleted)
            {
                _keeping = Task.Run(KeepNewestAsync);
            }
        }
    }

    /// <summary>Waits until the newest head is in the metadata log, or the log has refused it.</summary>
    public Task FinishAsync()
    {
        lock (_gate)
        {
            return _keeping;
        }
    }

    private async Task KeepNewestAsync()
    {
        for (var kept = ChainHead.Start; Next(kept) is { } next; kept = next)
        {
            try
            {
                var result = await metadata.ProposeAsync(new KeepAuditHead(Guid.NewGuid(), nodeId, next.Seq, next.Hash));
                if (!result.IsOk)
                {
                    events.NotKept(next.Seq, result.Message ?? result.Error.ToString());
                }
            }
            catch (Exception error)
            {
                // The next signature covers these lines, too.
                events.NotKept(next.Seq, error.Message);
            }
        }
    }

    private ChainHead? Next(ChainHead kept)
    {
        lock (_gate)
        {
            if (_newest != kept)
            {
                return _newest;
            }

            // The next call starts another task.
            _keeping = Task.CompletedTask;
            return null;
        }
    }
}
