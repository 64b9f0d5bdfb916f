using Microsoft.Extensions.Logging;

namespace FlyMQ.Replication.Cluster;

/// <summary>The log lines of registration, heartbeats and the controller (ids 4600–4649).</summary>
public sealed partial class ClusterEvents(ILogger logger)
{
    [LoggerMessage(4600, LogLevel.Warning, "The node cannot register yet, and tries again. {Reason}")]
    public partial void RegistersAgain(string? reason);

    [LoggerMessage(4601, LogLevel.Warning, "Node {Node} is fenced: it is silent, or its storage hangs or has failed.")]
    public partial void Fenced(int node);

    [LoggerMessage(4602, LogLevel.Information, "Node {Node} serves.")]
    public partial void Unfenced(int node);

    [LoggerMessage(4603, LogLevel.Information, "Node {Node} has handed over its leaderships, and stops.")]
    public partial void Left(int node);

    [LoggerMessage(
        4604,
        LogLevel.Warning,
        "The node stops without handing over its leaderships, because the quorum does not answer."
    )]
    public partial void NoHandover();

    [LoggerMessage(
        4605,
        LogLevel.Warning,
        "Electing leaders outside the ISR for {Partitions} partitions, as unclean.leader.election.enable allows. "
            + "Acknowledged records may be lost."
    )]
    public partial void UncleanElection(int partitions);

    [LoggerMessage(4606, LogLevel.Information, "Giving {Partitions} leaderships back to their preferred replicas.")]
    public partial void PreferredElection(int partitions);

    [LoggerMessage(4607, LogLevel.Debug, "The controller's command was not committed: {Reason}")]
    public partial void NotCommitted(string reason);

    [LoggerMessage(4608, LogLevel.Debug, "A heartbeat did not reach node {Node}: {Reason}")]
    public partial void NoHeartbeat(int node, string reason);

    [LoggerMessage(
        4609,
        LogLevel.Warning,
        "Node {Node} is demoted: its disk is far slower than the others'. It leads and is in sync only where it is needed."
    )]
    public partial void Demoted(int node);

    [LoggerMessage(4610, LogLevel.Information, "Node {Node} is no longer demoted.")]
    public partial void Promoted(int node);

    [LoggerMessage(4611, LogLevel.Warning, "Moving {Partitions} leaderships that their followers cannot reach.")]
    public partial void ReplacesLeaders(int partitions);

    [LoggerMessage(
        4612,
        LogLevel.Warning,
        "The node's metadata may be out of date. It refuses clients of the partitions whose followers it does not hear."
    )]
    public partial void LostContact();

    [LoggerMessage(4613, LogLevel.Information, "The node's metadata is up to date again.")]
    public partial void RegainedContact();

    [LoggerMessage(
        4614,
        LogLevel.Warning,
        "This node's clock differs from the other voters' by more than ten minutes. On node {Node} it is {Time}."
    )]
    public partial void WrongClock(int node, string time);

    [LoggerMessage(
        4630,
        LogLevel.Warning,
        "An unclean election has given {Topic}-{Partition} to node {Node}. Acknowledged records may be lost."
    )]
    public partial void ElectedUncleanly(string topic, int partition, int node);
}
