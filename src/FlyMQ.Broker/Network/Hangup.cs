using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Closes a connection while it still has its place in a limit. Kestrel would close it afterwards, and both Kestrel and the system would keep the last bytes until the client takes them. A client
/// that never reads would keep memory outside every limit.
/// </summary>
internal static class Hangup
{
    /// <summary>Serves a connection. Its socket is closed when this returns.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="serve">The layers above.</param>
    /// <param name="patience">The time that the client has to take the last bytes. The connection is reset then.</param>
    /// <param name="time">The clock.</param>
    public static async Task AfterAsync(ConnectionContext connection, ConnectionDelegate serve, TimeSpan patience, TimeProvider time)
    {
        try
        {
            await serve(connection).ConfigureAwait(false);
        }
        finally
        {
            var closing = CloseWhenTakenAsync(connection);
            try
            {
                await closing.WaitAsync(patience, time).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                connection.Abort(new ConnectionAbortedException("The client does not read its last bytes."));
                await closing.ConfigureAwait(false);
            }
        }
    }

    /// <summary>Closes a connection gracefully, once all its bytes have arrived. An abort ends the wait.</summary>
    public static async Task CloseWhenTakenAsync(ConnectionContext connection)
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket })
        {
            await Peers.WhenTakenAsync(socket).ConfigureAwait(false);
            Peers.SetDropsAtClose(socket, drops: false);
        }

        await connection.DisposeAsync().ConfigureAwait(false);
    }
}
