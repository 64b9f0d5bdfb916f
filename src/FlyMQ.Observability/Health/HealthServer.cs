using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Network;

namespace FlyMQ.Observability.Health;

/// <summary>
/// The endpoint's sockets. It uses blocking calls and threads of its own, one to accept on each address and one for each connection, up to a bound: so it answers
/// also when the thread pool does not.
/// </summary>
internal sealed class HealthServer : IDisposable
{
    /// <summary>With one more, the oldest connection that waits for its client is closed, because clients that ask nothing, or stay after their answer, must not keep a prober out.</summary>
    public const int EffectiveMaxConnections = 16;

    private const int StackBytes = 256 * 1024, RestAfterErrorMs = 100, RoomIntervalMs = 1, IdleMs = 200;

    private readonly HealthSources _sources;
    private readonly int _timeoutMs;
    private readonly TimeProvider _time;
    private readonly HealthEvents _events;
    private readonly IReadOnlyList<Socket> _listeners;
    // In the order of their beginnings.
    private readonly LinkedList<HealthConnection> _connections = [];
    // Connections for threads that have served another one. A new thread takes ten times as long, and a probe waits in the backlog behind all who came before it.
    private readonly Queue<(Socket Socket, LinkedListNode<HealthConnection> Place)> _handedOver = [];
    private int _idleThreads;
    private volatile bool _ended;

    /// <exception cref="SocketException">The address is in use, or is not this machine's.</exception>
    public HealthServer(ListenAddress address, HealthSources sources, HealthEvents events, TimeProvider time, int timeoutMs = 5000)
    {
        _sources = sources;
        _events = events;
        _time = time;
        _timeoutMs = timeoutMs;
        _listeners = ListeningSockets.Open(address);
        Bound = [.. _listeners.Select(l => (IPEndPoint)l.LocalEndPoint!)];
        _events.Listening(string.Join(", ", Bound));
        foreach (var listener in _listeners)
        {
            new Thread(() => Accept(listener), StackBytes) { Name = "flymq-health-accept", IsBackground = true }.Start();
        }
    }

    public IReadOnlyList<IPEndPoint> Bound { get; }

    private bool IsFull
    {
        get
        {
            lock (_connections)
            {
                return _connections.Count >= EffectiveMaxConnections;
            }
        }
    }

    public void Dispose()
    {
        _ended = true;
        foreach (var listener in _listeners)
        {
            listener.Dispose();
        }
    }

    private void Accept(Socket listener)
    {
        while (!_ended)
        {
            try
            {
                Start(listener.Accept(), listener);
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException)
            {
                if (_ended)
                {
                    return;
                }

                // Out of file handles, most likely: whoever connects waits in the backlog.
                _events.CannotAccept(listener.LocalEndPoint?.ToString() ?? "", error.Message);
                Thread.Sleep(RestAfterErrorMs);
            }
        }
    }

    private void Start(Socket socket, Socket listener)
    {
        var connection = new HealthConnection(socket, _sources, _timeoutMs, _time);
        // A late client is turned away only if others wait behind it. It may be a prober whose machine has paused.
        if (IsFull && connection.HasMissedItsTime() && listener.Poll(TimeSpan.Zero, SelectMode.SelectRead))
        {
            socket.Dispose();
            return;
        }

        var place = Add(connection);
        if (TryHandOver(socket, place))
        {
            return;
        }

        try
        {
            new Thread(() => ServeAll(socket, place), StackBytes) { Name = "flymq-health", IsBackground = true }.Start();
        }
        catch (OutOfMemoryException)
        {
            // No thread to be had: the one who asked takes it for a failure, which it is.
            Leave(place);
            socket.Dispose();
        }
    }

    private bool TryHandOver(Socket socket, LinkedListNode<HealthConnection> place)
    {
        lock (_handedOver)
        {
            if (_idleThreads == _handedOver.Count)
            {
                return false;
            }

            _handedOver.Enqueue((socket, place));
            Monitor.Pulse(_handedOver);
            return true;
        }
    }

    private void ServeAll(Socket socket, LinkedListNode<HealthConnection> place)
    {
        Serve(socket, place);
        while (WaitForNext() is { } next)
        {
            Serve(next.Socket, next.Place);
        }
    }

    private (Socket Socket, LinkedListNode<HealthConnection> Place)? WaitForNext()
    {
        lock (_handedOver)
        {
            _idleThreads++;
            Monitor.Wait(_handedOver, IdleMs);
            _idleThreads--;
            return _handedOver.TryDequeue(out var next) ? next : null;
        }
    }

    // A client for whom there is no place yet waits in the backlog, for some milliseconds.
    private LinkedListNode<HealthConnection> Add(HealthConnection connection)
    {
        lock (_connections)
        {
            while (!_ended && !TryMakeRoom())
            {
                Monitor.Wait(_connections, RoomIntervalMs);
            }

            return _connections.AddLast(connection);
        }
    }

    // Under the lock.
    private bool TryMakeRoom()
    {
        if (_connections.Count < EffectiveMaxConnections)
        {
            return true;
        }

        // The thread of a connection that is given up ends a little later, so there may be more of them for a moment.
        if (_connections.Count >= 2 * EffectiveMaxConnections || _connections.FirstOrDefault(c => c.WaitsForClient) is not { } oldest)
        {
            return false;
        }

        oldest.GiveUp();
        return true;
    }

    private void Leave(LinkedListNode<HealthConnection> place)
    {
        lock (_connections)
        {
            _connections.Remove(place);
            Monitor.PulseAll(_connections);
        }
    }

    private void Serve(Socket socket, LinkedListNode<HealthConnection> place)
    {
        try
        {
            using (socket)
            {
                place.Value.Serve();
            }
        }
        catch (Exception error)
        {
            // On a thread of its own it would end the process; whoever asked sees a connection that closes.
            _events.AnswerFailed(error);
        }
        finally
        {
            Leave(place);
        }
    }
}
