using FlyMQ.Base.Clocks;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Keeps a voter that cannot work out of the way: it makes a leader resign, and says who should not be elected. Safe
/// to call from any thread.
/// </summary>
internal sealed class VoterWatch(VoterParts parts, RaftEngine engine)
{
    private readonly TimeSpan _tick = TimeSpan.FromMilliseconds(parts.Options.ElectionTimeoutMinMs / 5);
    private readonly TimeSpan _longestElection = TimeSpan.FromMilliseconds(parts.Options.ElectionTimeoutMaxMs);
    private readonly Resignation _resignation = new(parts.Options);
    private volatile Contact _leader = new(null, parts.Time.GetTimestamp());
    private volatile int _stalledTicks;
    private long _askedAt;

    public Reachability Reachability { get; } = new(parts);

    public EngineGate Gate { get; } = new(parts);

    /// <summary>The disk is too slow now for a vote to be cast in time.</summary>
    public bool IsStalled => Stall.TotalMilliseconds >= parts.Options.RequestTimeoutMs || Gate.IsStuck;

    public bool StandsBack => IsStalled || (IsAsked && !NeedsAnyLeader);

    // Counted in ticks, so that a pause of the whole process does not pass for one of the disk.
    private TimeSpan Stall => _stalledTicks * _tick;

    private bool IsAsked => Volatile.Read(ref _askedAt) is not 0 and var at && IsWithin(at, elections: 4);

    // The better candidates have had their chance.
    private bool NeedsAnyLeader => !IsWithin(_leader.At, elections: 4);

    /// <inheritdoc cref="IMetadataQuorum.StepDown"/>
    public void StepDown() => Volatile.Write(ref _askedAt, parts.Time.GetTimestamp());

    public void NoteLeader(int node) => _leader = new Contact(node, parts.Time.GetTimestamp());

    public bool HearsFrom(int leader) => _leader is var last && last.Node == leader && IsWithin(last.At, elections: 2);

    public bool Opposes(int candidate) => Reachability.Avoids(candidate) && !NeedsAnyLeader;

    /// <summary>Completes when the node ends.</summary>
    public Task RunAsync() =>
        Task.WhenAll(TickAsync(), Reachability.RunAsync(() => engine.Standing != Standing.Unknown));

    private async Task TickAsync()
    {
        var (first, second) = (engine.Peers[parts.Options.OtherVoters[0]], engine.Peers[parts.Options.OtherVoters[1]]);
        for (long seen = 0; !parts.Ended.IsCancellationRequested; )
        {
            var write = parts.Log.PresentWrite;
            (_stalledTicks, seen) = (write != 0 && write == seen ? _stalledTicks + 1 : 0, write);
            var reason = _resignation.ReasonAt(Stall, IsAsked, Reachability.CallsNobody, first.Pace, second.Pace);
            if (engine.HoldsLead)
            {
                NoteLeader(parts.Options.NodeId);
                if (reason is not null)
                {
                    engine.Resign(reason);
                }
            }

            await Task.Delay(parts.Time.UntilNextTick(_tick), parts.Time, parts.Ended)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool IsWithin(long timestamp, int elections) =>
        parts.Time.GetElapsedTime(timestamp) < elections * _longestElection;

    private sealed record Contact(int? Node, long At);
}
