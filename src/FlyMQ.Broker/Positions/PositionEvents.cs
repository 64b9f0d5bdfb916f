using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Positions;

/// <summary>Log lines of what nodes tell each other for the metrics of groups (ids 6110–6119).</summary>
public sealed partial class PositionEvents(ILogger logger)
{
    [LoggerMessage(6110, LogLevel.Debug, "Node {Node} did not answer about the positions of groups: {Reason}")]
    public partial void NotAnswered(int node, string reason);

    [LoggerMessage(6111, LogLevel.Warning, "The positions of groups could not be exchanged with node {Node}.")]
    public partial void Failed(Exception exception, int node);

    [LoggerMessage(
        6112,
        LogLevel.Warning,
        "The positions of the cluster's groups take more than half of offsets.memory_bytes. "
            + "Some groups have no lag on this node until there is room and they commit again."
    )]
    public partial void NoRoom();

    /// <summary>A node that is away is no news, because fencing is logged. Anything else is.</summary>
    public void Tell(Exception error, int node)
    {
        if (error is IOException or OperationCanceledException)
        {
            NotAnswered(node, error.Message);
        }
        else
        {
            Failed(error, node);
        }
    }
}
