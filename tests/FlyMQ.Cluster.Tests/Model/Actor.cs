namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A process: its loops take one step at a time, stand still while it is paused, and end with it.</summary>
/// <param name="machine">A node's id, or <see cref="Network.Clients"/>.</param>
internal class Actor(World world, int machine)
{
    private readonly List<Waiter> _waiters = [];
    private Queue<Action>? _putOff;

    /// <summary>The system closes the process's connections. A machine without power does not.</summary>
    public event Action? Killed;

    public World World => world;

    public int Machine => machine;

    public bool IsAlive { get; private set; } = true;

    public bool IsPaused => _putOff is not null;

    public void Enter(Action step)
    {
        if (!IsAlive)
        {
            return;
        }

        if (_putOff is not null)
        {
            _putOff.Enqueue(step);
            return;
        }

        Take(step);
        for (var i = _waiters.Count - 1; i >= 0 && IsAlive; i--)
        {
            var waiter = _waiters[i];
            if (waiter.IsOver() && waiter.TryEnd())
            {
                _waiters.RemoveAt(i);
                // Another thread goes on, so something else may come first.
                After(World.Random.Next(2), () => Run(waiter.Loop));
            }
        }
    }

    public void After(long ms, Action step) => world.After(ms, step, this);

    /// <summary>Has the waits look again, because something outside the process has changed.</summary>
    public void Poke() => After(0, static () => { });

    public void Start(IEnumerable<Wait> loop) => After(0, () => Run(loop.GetEnumerator()));

    public void Pause() => _putOff ??= [];

    public void Resume()
    {
        (var steps, _putOff) = (_putOff ?? [], null);
        foreach (var step in steps)
        {
            Enter(step);
        }
    }

    protected virtual void Take(Action step) => step();

    protected void End(bool closesConnections)
    {
        IsAlive = false;
        if (closesConnections)
        {
            Killed?.Invoke();
        }
    }

    private void Run(IEnumerator<Wait> loop)
    {
        if (!loop.MoveNext())
        {
            return;
        }

        var (isOver, ms) = loop.Current;
        if (isOver is null)
        {
            After(ms!.Value, () => Run(loop));
            return;
        }

        var waiter = new Waiter(loop, isOver);
        _waiters.Add(waiter);
        if (ms is { } limitMs)
        {
            world.After(limitMs, () => TimeOut(waiter));
        }
    }

    private void TimeOut(Waiter waiter)
    {
        if (waiter.TryEnd())
        {
            _waiters.Remove(waiter);
            Enter(() => Run(waiter.Loop));
        }
    }

    private sealed class Waiter(IEnumerator<Wait> loop, Func<bool> isOver)
    {
        private bool _hasEnded;

        public IEnumerator<Wait> Loop => loop;

        public Func<bool> IsOver => isOver;

        public bool TryEnd() => !_hasEnded && (_hasEnded = true);
    }
}
