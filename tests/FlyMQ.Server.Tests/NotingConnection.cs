using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Server.Tests;

/// <summary>A connection that notes an abort at once. Its base class signals <c>ConnectionClosed</c> later, on another thread.</summary>
internal sealed class NotingConnection : DefaultConnectionContext
{
    private bool _isAborted;

    /// <summary>The indexes of the aborted connections.</summary>
    public static IEnumerable<int> AbortedAmong(IEnumerable<NotingConnection> connections) => connections.Index().Where(c => c.Item._isAborted).Select(c => c.Index);

    public override void Abort(ConnectionAbortedException abortReason) => _isAborted = true;
}
