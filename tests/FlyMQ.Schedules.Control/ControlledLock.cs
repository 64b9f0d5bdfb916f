namespace FlyMQ.Schedules.Control;

/// <summary>
/// Stands in for .NET's lock: a monitor, which Coyote knows. Threads pause around it, for what a lock does not hold together comes apart there. A test may take a lock
/// away by its name, to see that it is missed.
/// </summary>
public sealed class ControlledLock
{
    private string _name = "";

    private bool IsMissing => Pauses.MissingLock == _name;

    /// <param name="name">Its class and its field.</param>
    public static ControlledLock Named(string name) => new() { _name = name };

    public void Enter()
    {
        Pauses.Pass();
        if (!IsMissing)
        {
            Monitor.Enter(this);
        }
    }

    public bool TryEnter()
    {
        Pauses.Pass();
        return IsMissing || Monitor.TryEnter(this);
    }

    public void Exit()
    {
        if (!IsMissing)
        {
            Monitor.Exit(this);
        }

        Pauses.Pass();
    }

    public Scope EnterScope()
    {
        Enter();
        return new Scope(this);
    }

    public readonly ref struct Scope(ControlledLock entered)
    {
        public void Dispose() => entered.Exit();
    }
}
