using System.Collections.Immutable;

namespace FlyMQ.Base.Jobs;

/// <summary>Makes the jobs of one broker, and knows which of them have failed. Any thread.</summary>
/// <param name="log">Told the name and the error of a failure that the broker survives.</param>
/// <param name="stopBroker">Told, with the reason, when the broker cannot go on.</param>
public sealed class JobBoard(TimeProvider time, Action<string, Exception> log, Action<string> stopBroker)
{
    private ImmutableSortedSet<string> _failed = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The clock of all jobs.</summary>
    public TimeProvider Time => time;

    /// <summary>The names of the loops that have failed since the start, for the health check. No lock.</summary>
    public IReadOnlyList<string> Failed => Volatile.Read(ref _failed);

    /// <summary>A job without which the broker goes on. Its failure is logged, and listed in <see cref="Failed"/>.</summary>
    public Job New(string name) => new(name, time, Note);

    /// <summary>A job without which the node would stand still. Its failure stops the broker.</summary>
    public Job NewVital(string name) =>
        new(name, time, (loop, error) => stopBroker($"The job \"{loop}\" has failed: {error}"));

    private void Note(string loop, Exception error)
    {
        log(loop, error);
        ImmutableInterlocked.Update(ref _failed, failed => failed.Add(loop));
    }
}
