using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft;

/// <summary>
/// A quorum of one. Its own flush is the majority, so it needs no election, no timer and no socket.
/// </summary>
internal sealed class SoleVoter(RaftOptions options, RaftLog log, LogApplier applier) : IVoter
{
    /// <summary>The log's last entry when a proposal last timed out.</summary>
    private long _overdueIndex;

    public int? LeaderId => options.NodeId;

    public long Elections => 1;

    public bool IsBehind => applier.Index < Volatile.Read(ref _overdueIndex);

    public long LastIndexOf(int nodeId) => -1;

    public async Task<CommandResult?> CommitAsync(Proposal proposal, CancellationToken cancellation)
    {
        if (IsBehind)
        {
            return null;
        }

        // The disk may hang. The caller gives up then, and the entry is still committed when the disk answers.
        proposal.MayTakeEffect = true;
        return await AppendAsync(proposal, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
    }

    public void NoteTimeout() => Volatile.Write(ref _overdueIndex, log.LastIndex);

    public Task ReadBarrierAsync(CancellationToken cancellation) => applier.WaitForAsync(log.CommitIndex, cancellation);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task<CommandResult?> AppendAsync(Proposal proposal, CancellationToken cancellation)
    {
        (long Index, Task<CommandResult?> Applied)? entry = null;
        await log
            .Reserve.TryAsync(LogRecord.Overhead + proposal.Command.Length, proposal.IsVital, () =>
                entry = cancellation.IsCancellationRequested ? null : log.AppendAsLeader(proposal.Command)
            )
            .ConfigureAwait(false);
        if (entry is not var (index, applied))
        {
            cancellation.ThrowIfCancellationRequested();
            return Proposal.NoRoomIn(options.Folder);
        }

        await log.CommitAsync(index).ConfigureAwait(false);
        return await applied.ConfigureAwait(false);
    }
}
