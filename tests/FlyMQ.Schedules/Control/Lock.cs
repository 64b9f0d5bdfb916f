using System.Runtime.CompilerServices;
using FlyMQ.Schedules.Control;

// Under this name the compiler's lock statement takes it for .NET's own type, of which Coyote does not know.
namespace System.Threading;

/// <summary>
/// Stands in for .NET's lock: a monitor, which Coyote knows. Threads pause around it, for what a lock does not hold together comes apart there. A test may take a lock
/// away by its name, to see that it is missed.
/// </summary>
public sealed class Lock([CallerFilePath] string file = "", [CallerMemberName] string field = "")
{
    private readonly string _name = $"{Path.GetFileNameWithoutExtension(file)}.{field}";

    private bool IsMissing => Pauses.MissingLock == _name;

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

    public readonly ref struct Scope(Lock entered)
    {
        public void Dispose() => entered.Exit();
    }
}
