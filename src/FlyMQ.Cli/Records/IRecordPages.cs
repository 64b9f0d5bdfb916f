namespace FlyMQ.Cli.Records;

/// <summary>Reads the records of <c>consume</c>, a request at a time. After a failure it goes on where it was.</summary>
internal interface IRecordPages : IDisposable
{
    /// <summary>How long a follower's request waits for a record.</summary>
    const int WaitMs = 10_000;

    /// <summary>The records that were looked at.</summary>
    long Scanned { get; }

    /// <summary>The offsets that are left to read at present.</summary>
    long Remaining { get; }

    /// <summary>The partitions that the last request has left out, because they have no leader.</summary>
    IReadOnlyList<int> Offline { get; }

    /// <param name="limit">The most records that the output may have afterwards.</param>
    /// <param name="waits">At the end it waits for new records.</param>
    Task ReadAsync(RecordOutput output, long limit, bool waits);
}
