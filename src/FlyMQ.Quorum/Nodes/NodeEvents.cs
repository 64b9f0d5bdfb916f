using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Nodes;

internal sealed partial class NodeEvents(ILogger logger)
{
    [LoggerMessage(4100, LogLevel.Information, "Node {Node} listens for the other nodes on {Address}")]
    public partial void Listening(int node, string address);

    [LoggerMessage(4101, LogLevel.Error, "The request {Api} of node {Node} failed, and its connection is closed")]
    public partial void HandlerFailed(NodeApi api, int node, Exception error);

    [LoggerMessage(4102, LogLevel.Debug, "The connection from {Address} is no node of this cluster: {Reason}")]
    public partial void Refused(string address, string reason);

    [LoggerMessage(4103, LogLevel.Warning, "Cannot accept a connection from another node: {Reason}")]
    public partial void AcceptFailed(string reason);

    [LoggerMessage(4104, LogLevel.Error, "The request {Api} of node {Node} failed")]
    public partial void CallFailed(NodeApi api, int node, Exception error);

    [LoggerMessage(4105, LogLevel.Error, "A node is refused: {Reason}")]
    public partial void TooOld(string reason);
}
