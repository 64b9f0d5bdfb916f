using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Closes a connection while it still has its place in a limit. Kestrel would close it afterwards, and wait for the client to take the last bytes. A client that never reads would keep a socket
/// and its buffers outside every limit.
/// </summary>
public static class Hangup
{
    /// <summary>The time that a client of HTTP has for the end of its last answer. A new client can take its place meanwhile.</summary>
    public static readonly TimeSpan HttpPatience = TimeSpan.FromSeconds(30);

    /// <summary>Serves a connection. Its socket is closed when this returns.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="serve">The layers above.</param>
    /// <param name="patience">The time that the client has to take the last bytes.</param>
    /// <param name="time">The clock.</param>
    public static async Task AfterAsync(ConnectionContext connection, ConnectionDelegate serve, TimeSpan patience, TimeProvider time)
    {
        try
        {
            await serve(connection).ConfigureAwait(false);
        }
        finally
        {
            try
            {
                await connection.DisposeAsync().AsTask().WaitAsync(patience, time).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                connection.Abort(new ConnectionAbortedException("The client does not read its last bytes."));
            }
        }
    }
}
