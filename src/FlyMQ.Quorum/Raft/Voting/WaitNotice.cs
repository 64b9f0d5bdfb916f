namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>Says whom a starting node waits for: at once to the health check, and now and then in the log.</summary>
internal sealed class WaitNotice(VoterParts parts)
{
    /// <summary>An ordinary start ends before the first line.</summary>
    private static readonly TimeSpan SayAfter = TimeSpan.FromSeconds(2),
        RepeatEvery = TimeSpan.FromSeconds(30);

    private volatile string _whom = "the other nodes";
    private (string? Text, long At) _said = (null, parts.Time.GetTimestamp());

    public string Text => $"Node {parts.Options.NodeId} waits for {_whom}";

    public void Say(string whom)
    {
        _whom = whom;
        if (parts.Time.GetElapsedTime(_said.At) >= (whom == _said.Text ? RepeatEvery : SayAfter))
        {
            _said = (whom, parts.Time.GetTimestamp());
            parts.Events.Waiting(parts.Options.NodeId, whom);
        }
    }
}
