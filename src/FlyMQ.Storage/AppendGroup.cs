namespace FlyMQ.Storage;

/// <summary>
/// Lets the appends of one thread share a flush: they wake the journal's writer when the group ends. Without it the
/// first append is flushed alone, and the others wait for that. Appends of other threads are not delayed.
/// </summary>
/// <remarks>The thread must not wait for a flush inside a group.</remarks>
public readonly ref struct AppendGroup
{
    [ThreadStatic]
    private static bool _isOpen;

    [ThreadStatic]
    private static Journal.Journal? _deferred;

    private readonly bool _isOutermost;

    private AppendGroup(bool isOutermost) => _isOutermost = isOutermost;

    public static AppendGroup Begin()
    {
        var group = new AppendGroup(isOutermost: !_isOpen);
        _isOpen = true;
        return group;
    }

    public void Dispose()
    {
        if (_isOutermost)
        {
            (var journal, _deferred, _isOpen) = (_deferred, null, false);
            journal?.SignalWork();
        }
    }

    /// <returns>True if a group of this thread will wake the journal's writer.</returns>
    internal static bool TryDefer(Journal.Journal journal) => _isOpen && (_deferred ??= journal) == journal;
}
