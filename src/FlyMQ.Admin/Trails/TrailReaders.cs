using FlyMQ.Http;
using FlyMQ.Security.Audit;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Trails;

/// <summary>
/// Lets clients read the audit trail, each on a thread of its own, because files are read with blocking calls. Half of the cores at most work for all of them, in turns, so messages flow on however
/// much is read.
/// </summary>
/// <param name="trail">Null if the broker keeps none.</param>
public sealed class TrailReaders(AuditTrail? trail)
{
    /// <summary>An answer has the events from before its request, unless the disk takes longer than this to write them.</summary>
    private static readonly TimeSpan LongestCatchUp = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _places = new(Math.Max(1, Environment.ProcessorCount / 2));

    public static HttpProblem NoTrail { get; } = new(StatusCodes.Status404NotFound, "This broker keeps no audit trail (audit.enabled).");

    /// <param name="read">Reads and answers. Gives its place up now and then.</param>
    /// <param name="gone">The client has disconnected.</param>
    public Task RunAsync(Action<ReadingTurn> read, CancellationToken gone) => Task.Factory.StartNew(
        () =>
        {
            _ = trail?.CatchUpAsync().Wait(LongestCatchUp, gone);
            using var turn = new ReadingTurn(_places, gone);
            read(turn);
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);
}

/// <summary>A place among those that read. Used by one thread.</summary>
public sealed class ReadingTurn : IDisposable
{
    private readonly SemaphoreSlim _places;
    private readonly CancellationToken _gone;
    private bool _hasPlace;

    /// <exception cref="OperationCanceledException">The client has disconnected.</exception>
    public ReadingTurn(SemaphoreSlim places, CancellationToken gone)
    {
        (_places, _gone) = (places, gone);
        Take();
    }

    /// <summary>Lets others read who wait for a place.</summary>
    /// <exception cref="OperationCanceledException">The client has disconnected.</exception>
    public void Pass() => While(static () => { });

    /// <summary>Does something that may take long and needs no place.</summary>
    /// <exception cref="OperationCanceledException">The client has disconnected.</exception>
    public void While(Action waiting)
    {
        Dispose();
        waiting();
        Take();
    }

    public void Dispose()
    {
        if (_hasPlace)
        {
            _hasPlace = false;
            _places.Release();
        }
    }

    private void Take()
    {
        // Only waiters of this kind get their places in the order in which they came.
        _places.WaitAsync(_gone).GetAwaiter().GetResult();
        _hasPlace = true;
    }
}
