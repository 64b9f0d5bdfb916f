namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>Calls between nodes. Their requests and answers are lost, late and repeated.</summary>
internal sealed class SimulatedNetwork(Random random)
{
    private const int TimeoutMs = 500;

    private readonly List<Action> _messages = [];
    private readonly List<Call> _calls = [];
    private long _nowMs;

    public bool HasFaults { get; set; } = true;

    public bool IsIdle => _messages.Count == 0;

    /// <param name="serve">Runs on the other node, which may answer later or never.</param>
    /// <param name="hear">Is called once: with an answer, or after a time with <paramref name="silence"/>.</param>
    public void Ask<T>(Action<Action<T>> serve, T silence, Action<T> hear)
    {
        var call = new Call(_nowMs + TimeoutMs, () => hear(silence));
        void Hear(T answer)
        {
            if (_calls.Remove(call))
            {
                hear(answer);
            }
        }

        _calls.Add(call);
        Send(() => serve(answer => Send(() => Hear(answer))));
    }

    public void DeliverOne()
    {
        if (_messages.Count > 0)
        {
            var index = random.Next(4) == 0 ? random.Next(_messages.Count) : _messages.Count - 1;
            var message = _messages[index];
            _messages.RemoveAt(index);
            message();
        }
    }

    /// <summary>Gives up the calls that have taken too long.</summary>
    public void PassTo(long nowMs)
    {
        _nowMs = nowMs;
        foreach (var late in _calls.FindAll(call => call.EndsMs <= nowMs))
        {
            _calls.Remove(late);
            late.GiveUp();
        }
    }

    private void Send(Action message)
    {
        var copies =
            !HasFaults ? 1
            : random.Next(20) == 0 ? 0
            : random.Next(20) == 0 ? 2
            : 1;
        _messages.AddRange(Enumerable.Repeat(message, copies));
    }

    private sealed record Call(long EndsMs, Action GiveUp);
}
