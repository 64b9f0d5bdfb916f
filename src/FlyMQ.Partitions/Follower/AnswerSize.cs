using FlyMQ.Partitions.Replication;

namespace FlyMQ.Partitions.Follower;

/// <summary>
/// Fits a leader's answers to the link, so that one takes about a second at most. All partitions share the connection,
/// and one that catches up must not hold back those that are in sync. Pure.
/// </summary>
public sealed class AnswerSize
{
    private const int QuickMs = 500;
    private const int SlowMs = 1500;

    /// <inheritdoc cref="ReplicaFetchHead.Halvings"/>
    public int Halvings { get; private set; } = ReplicaFetchHead.MaxHalvings;

    public void OnAnswer(int bytes, long tookMs)
    {
        if (tookMs < QuickMs && bytes >= ReplicaFetchHead.BytesOf(Halvings) / 2)
        {
            Halvings = Math.Max(0, Halvings - 1);
        }

        var bytesInTime = tookMs > SlowMs ? (long)bytes * SlowMs / tookMs : long.MaxValue;
        while (Halvings < ReplicaFetchHead.MaxHalvings && ReplicaFetchHead.BytesOf(Halvings) > bytesInTime)
        {
            Halvings++;
        }
    }
}
