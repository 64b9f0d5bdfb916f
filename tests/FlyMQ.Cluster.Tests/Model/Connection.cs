namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// A connection to the process that a node has at that moment. Requests still arrive after it is given up.
/// </summary>
internal sealed class Connection
{
    private readonly Action<Action> _out;
    private readonly Action<Action> _back;
    private readonly Node _node;
    private bool _isGivenUp;
    private bool _isShut;

    public Connection(Network network, Actor client, Node node, Traffic asks, Traffic answers)
    {
        (Client, _node, Server, Number) = (client, node, node.Process, ++network.Connections);
        _out = network.Pipe(client.Machine, node.Id, asks);
        _back = network.Pipe(node.Id, client.Machine, answers, isAnswer: true);
        client.Killed += Close;
        Server.Killed += Shut;
    }

    public Actor Client { get; }

    public BrokerProcess Server { get; }

    public long Number { get; }

    /// <summary>The client has learned that the server's end is closed.</summary>
    public bool IsReset { get; private set; }

    /// <summary>Runs in the server when it learns that the client's end is closed.</summary>
    public Action? Closed { get; set; }

    public void Ask(Action handle) =>
        _out(() =>
        {
            if (Server.IsAlive)
            {
                Server.Enter(() => HandleUnlessShut(handle));
            }
            else if (_node.HasPower)
            {
                Answer(() => IsReset = true);
            }
        });

    public void Answer(Action receive) =>
        _back(() =>
            Client.Enter(() =>
            {
                if (!_isGivenUp)
                {
                    receive();
                }
            })
        );

    /// <summary>The client closes its end.</summary>
    public void Close()
    {
        Client.Killed -= Close;
        Server.Killed -= Shut;
        _isGivenUp = true;
        _out(() => Server.Enter(() => Closed?.Invoke()));
    }

    /// <summary>The server closes its end, and reads no further request.</summary>
    public void Shut()
    {
        _isShut = true;
        Answer(() => IsReset = true);
    }

    private void HandleUnlessShut(Action handle)
    {
        if (!_isShut)
        {
            handle();
        }
    }
}
