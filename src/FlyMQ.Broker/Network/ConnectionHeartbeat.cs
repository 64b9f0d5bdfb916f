using FlyMQ.Broker.Limits;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Looks at a connection once a second. Ends it when its client has gone, has lost its user, sends no requests any more, or is too slow with requests or answers whose memory others need.
/// </summary>
internal sealed class ConnectionHeartbeat(ClientConnection connection, ConnectionContext context, ResponseWriter output, NetworkLimits limits, ConnectionServices services)
{
    /// <summary>While connections are short of memory, a client has to take so many bytes of its answers in each period, or all there are. A connection holds eight times as many.</summary>
    private const int MinTakenBytes = ResponseWriter.PieceBytes / 8;

    /// <summary>The time between two beats.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private long? _endingSince;

    // The bytes of its answers that the client had taken when it last had taken enough, and the time of that.
    private long? _taken;
    private long _takenAt;

    /// <summary>Called by the transport, on a thread of its own.</summary>
    public void Beat()
    {
        connection.EndSession();
        if (connection.Client.Sasl is { IsUserDeleted: true })
        {
            EndDeletedUser();
            return;
        }

        if (connection.IsEnding && services.Time.GetElapsedTime(_endingSince ??= services.Time.GetTimestamp()).TotalMilliseconds > limits.RequestStallMs
            && (services.ArePlacesShort() || services.ConnectionMemory.IsShort || connection.HoldsUpOtherAddresses))
        {
            connection.GiveUp();
        }

        var stalled = output.Stalled;
        // The client has closed its side, or the broker stops, and a loop may still wait for the client to read.
        if ((connection.IsEnding || connection.IsDraining) && stalled > ClientConnection.LastAnswersTimeout)
        {
            context.Abort(new ConnectionAbortedException("The client does not read its last responses."));
            return;
        }

        if (connection.IsEnding)
        {
            return;
        }

        // Only the system knows what a client sends and takes while the broker does not read, or waits for it.
        var traffic = services.ConnectionMemory.IsShort && connection.Socket is { } open ? Peers.TrafficOf(open) : null;
        // Logins and encryption count as received, too. A fetch that ends its wait because of them does no harm.
        connection.Client.MayWait = traffic is null || traffic.Value.Received <= connection.Handled;
        var hasStalledRequest = connection.HasStalledRequest;
        var blocked = output.Blocked;
        // A request that waits behind blocked answers would not notice its end.
        if (hasStalledRequest && blocked == TimeSpan.Zero)
        {
            connection.EndStalledRequest();
            return;
        }

        var unread = Unread(stalled > TimeSpan.Zero ? traffic?.Taken : null);
        if (hasStalledRequest || unread.TotalMilliseconds > limits.RequestStallMs || output.HoldsUp(othersWait: services.Memory.Waiting > 0)
            || (blocked.TotalMilliseconds > limits.RequestStallMs && connection.HoldsUpByNotReading)
            || (limits.ConnectionsMaxIdleMs >= 0 && stalled.TotalMilliseconds > limits.ConnectionsMaxIdleMs))
        {
            services.Events.DoesNotRead(connection.Client.ConnectionId, connection.Client.Remote, (long)Math.Max(blocked.TotalMilliseconds, unread.TotalMilliseconds));
            context.Abort(new ConnectionAbortedException("The client does not read its responses."));
            return;
        }

        var idle = connection.Idle;
        // A client that waits for an answer is not idle, however long it takes. Nor is one that the broker waits for.
        var isWaiting = connection.IsBusy || stalled > TimeSpan.Zero;
        // The transport does not notice the end while requests wait to be read. Their answers keep the connection from being idle.
        if ((isWaiting || idle < Interval) && connection.Socket is { } socket && Peers.HasGone(socket))
        {
            connection.ClientHasGone();
        }
        else if (!isWaiting && limits.ConnectionsMaxIdleMs >= 0 && idle.TotalMilliseconds > limits.ConnectionsMaxIdleMs)
        {
            services.Events.Idle(connection.Client.ConnectionId, connection.Client.Remote, (long)idle.TotalMilliseconds);
            connection.Drain();
        }
    }

    // Answers under way have until the next beat, so that a user who deletes itself gets one. A fetch could wait for days.
    private void EndDeletedUser()
    {
        if (connection.IsDraining)
        {
            connection.DropRequests();
            context.Abort(new ConnectionAbortedException(connection.Client.UserDeleted));
        }
        else
        {
            connection.Close(connection.Client.UserDeleted);
        }
    }

    /// <summary>How long the client has taken too little of the answers that its connection holds.</summary>
    /// <param name="taken">The bytes that it has taken since the connection began. Null while the connection does not wait for it, or there is memory enough.</param>
    private TimeSpan Unread(long? taken)
    {
        if (taken is null || _taken is null || taken - _taken >= MinTakenBytes)
        {
            (_taken, _takenAt) = (taken, services.Time.GetTimestamp());
        }

        return services.Time.GetElapsedTime(_takenAt);
    }
}
