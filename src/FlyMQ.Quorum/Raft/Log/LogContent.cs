namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// The log in memory: the entries since the last snapshot. Recovery and the running node change it through the same
/// records. Its owner does the locking.
/// </summary>
internal sealed class LogContent(VoterState state)
{
    private readonly List<LogEntry> _entries = [];

    public VoterState State { get; private set; } = state;

    /// <summary>The last entry that the snapshot holds.</summary>
    public LogPosition Start { get; private set; }

    public long LastIndex => Start.Index + _entries.Count;

    public LogEntry this[long index] => _entries[(int)(index - Start.Index - 1)];

    public long TermAt(long index) => index <= Start.Index ? Start.Term : this[index].Term;

    public void Apply(LogRecord record)
    {
        switch (record)
        {
            case LogRecord.Entry(var index, var entry):
                ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(index, Start.Index);
                ArgumentOutOfRangeException.ThrowIfGreaterThan(index, LastIndex + 1);
                Remove((int)(index - Start.Index - 1), (int)(LastIndex - index + 1));
                _entries.Add(entry);
                break;
            case LogRecord.Start(var snapshot):
                ArgumentOutOfRangeException.ThrowIfLessThan(snapshot.Index, Start.Index);
                // Later entries stay only if they follow the snapshot's own last entry.
                var agrees = snapshot.Index <= LastIndex && TermAt(snapshot.Index) == snapshot.Term;
                Remove(0, agrees ? (int)(snapshot.Index - Start.Index) : _entries.Count);
                Start = snapshot;
                break;
            case LogRecord.State(var state):
                State = state;
                break;
        }
    }

    /// <summary>The fewest records that give this content.</summary>
    public List<LogRecord> ToRecords() =>
        [
            new LogRecord.State(State),
            new LogRecord.Start(Start),
            .. _entries.Select((entry, i) => new LogRecord.Entry(Start.Index + 1 + i, entry)),
        ];

    private void Remove(int first, int count)
    {
        for (var i = first; i < first + count; i++)
        {
            _entries[i].Complete(null);
        }

        _entries.RemoveRange(first, count);
    }
}
