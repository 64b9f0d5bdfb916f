namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// Lets one node of a whole cluster fail for a long time. Every partition has to take acks=all again soon, and to go on
/// taking it quickly.
/// </summary>
internal sealed class ProgressCheck(SimulatedCluster cluster)
{
    public const int LongestPauseMs = 5000;

    private const int LastsMs = 9000;
    private const int QuickMs = 1500;

    private readonly World _world = cluster.World;

    /// <returns>The longest pause of a partition.</returns>
    public long Run(SingleFault fault, Node node, Node other)
    {
        (cluster.DownMs, cluster.Quorum.NeedsMajority) = (null, true);
        cluster.Producers.ForEach(producer => (producer.MakesBatches, producer.MeetsPauses) = (true, false));
        _world.Run(500);
        _world.Tell($"Node {node.Id} fails: {fault} (the other node is {other.Id}).");
        Strike(fault, node, other);
        var (beganMs, longestMs) = (_world.NowMs, 0L);
        while (_world.NowMs < beganMs + LastsMs)
        {
            _world.Run(50);
            foreach (var ledger in cluster.Ledgers)
            {
                var pauseMs = _world.NowMs - Math.Max(ledger.AcknowledgedAtMs, beganMs);
                longestMs = Math.Max(longestMs, pauseMs);
                var hasSettled = ledger.AcknowledgedAtMs > beganMs + LongestPauseMs;
                if (pauseMs > (hasSettled ? QuickMs : LongestPauseMs))
                {
                    ledger.Fail(
                        $"Stalled: no acknowledgement for {pauseMs} ms. {Describe.Topic(cluster.Quorum.Topic)}"
                    );
                }
            }
        }

        return longestMs;
    }

    private void Strike(SingleFault fault, Node node, Node other)
    {
        var (network, others) = (cluster.Network, cluster.Nodes.Where(each => each != node).ToList());
        Action strike = fault switch
        {
            SingleFault.Killed => node.Kill,
            SingleFault.LosesPower => node.LosePower,
            SingleFault.Paused => node.Process.Pause,
            SingleFault.DiskHangs => () => node.DiskHangs = true,
            SingleFault.DiskIsSlow => () => node.ExtraFlushMs = _world.Any(1600, 3000),
            SingleFault.CutOff => () =>
                others.ForEach(each =>
                {
                    network.Cut(node.Id, each.Id);
                    network.Cut(each.Id, node.Id);
                }),
            SingleFault.BlockedInbound => () => others.ForEach(each => network.Block(each.Id, node.Id)),
            SingleFault.BlockedOutbound => () => others.ForEach(each => network.Block(node.Id, each.Id)),
            SingleFault.CannotCallOneNode => () => network.Block(node.Id, other.Id),
            SingleFault.CannotBeCalledByOneNode => () => network.Block(other.Id, node.Id),
            SingleFault.SendsNothing => () => others.ForEach(each => network.Cut(node.Id, each.Id)),
            _ => () => node.ClockOffsetMs = _world.Any(-1, 1) * Node.ClockJumpMs,
        };
        strike();
    }
}
