using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The times at which records arrived at the broker, whatever their own timestamps say. A task looks at all high watermarks once a second, so the message path does nothing for it.
/// It writes them to a file once a minute while records come, and at the end.
/// </summary>
/// <remarks>Only that task changes the histories, under the lock. Scrapes read them under the lock.</remarks>
public sealed class Arrivals(PartitionSet partitions, Func<ClusterImage> image, IFiles files, string dataDir, JobBoard jobs, LagEvents events) : IAsyncDisposable
{
    public static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1), SaveInterval = TimeSpan.FromMinutes(1);

    /// <summary>The end of the broker waits this long for a disk that hangs.</summary>
    private static readonly TimeSpan LastSave = TimeSpan.FromSeconds(2);

    private readonly string _path = Path.Combine(dataDir, ArrivalsFile.Name);
    private readonly Lock _gate = new();
    private readonly Job _job = jobs.New("arrival times");
    private readonly ConcurrentDictionary<TopicIdPartition, ArrivalHistory> _adopted = new();
    private Dictionary<TopicIdPartition, ArrivalHistory> _histories = [];
    private volatile bool _isLoaded;
    private volatile bool _hasChanged;
    private bool _isFailureTold;

    /// <summary>Call it once the partitions are open.</summary>
    public void Start() => _job.Start(RunAsync);

    /// <returns>How long ago a record arrived, in seconds. Null in the first moment after the start.</returns>
    public double? AgeOf(TopicIdPartition id, Offset offset)
    {
        if (!_isLoaded)
        {
            return null;
        }

        lock (_gate)
        {
            // A record that the task has not seen yet is less than a second old.
            return _histories.GetValueOrDefault(id)?.TimeOf(offset.Value) is { } arrivedMs ? Math.Max(0, NowMs - arrivedMs) / 1000.0 : 0;
        }
    }

    /// <returns>The records that have arrived within some time before now, and how long ago the first of them did.</returns>
    public (long Records, double Seconds) Within(TopicIdPartition id, TimeSpan recent)
    {
        var nowMs = NowMs;
        lock (_gate)
        {
            if (!_isLoaded || _histories.GetValueOrDefault(id) is not { } history)
            {
                return default;
            }

            var first = history.FirstSince(nowMs - (long)recent.TotalMilliseconds);
            return history.TimeOf(first) is { } firstMs ? (history.End - first, Math.Max(0, nowMs - firstMs) / 1000.0) : default;
        }
    }

    /// <summary>The histories of some partitions, for another node to <see cref="Adopt"/>. Null in the first moment after the start.</summary>
    public byte[]? Share(IEnumerable<TopicIdPartition> ids)
    {
        if (!_isLoaded)
        {
            return null;
        }

        lock (_gate)
        {
            return ArrivalsFile.Encode(NowMs, ids.Where(_histories.ContainsKey).ToDictionary(id => id, id => _histories[id]));
        }
    }

    /// <summary>Has the next look replace histories by another node's. This node has only seen when it copied the records.</summary>
    public void Adopt(byte[] shared)
    {
        foreach (var (id, history) in ArrivalsFile.Decode(shared).Histories)
        {
            _adopted[id] = history;
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAny(_job.DisposeAsync().AsTask(), Task.Delay(LastSave, jobs.Time)).ConfigureAwait(false);

    /// <summary>Reads the file, and notes the records that it does not tell of.</summary>
    internal void Load()
    {
        var firstMs = NowMs;
        var lastMs = firstMs;
        try
        {
            if (files.FileExists(_path))
            {
                (var writtenMs, _histories) = ArrivalsFile.Decode(AtomicFile.Read(files, _path));
                // The broker crashed before it wrote the file again, so the records beyond the file came in that time.
                (firstMs, lastMs) = (Math.Min(writtenMs, firstMs), Math.Min(writtenMs + (long)SaveInterval.TotalMilliseconds, lastMs));
            }
        }
        catch (Exception error) when (error is IOException or InvalidDataException)
        {
            events.CannotReadArrivals(_path, error.Message);
        }

        Note(firstMs, lastMs);
        _isLoaded = true;
    }

    /// <summary>Notes the records that have come since the last look.</summary>
    internal void Look()
    {
        foreach (var id in _adopted.Keys)
        {
            if (_adopted.TryRemove(id, out var history))
            {
                lock (_gate)
                {
                    (_histories[id], _hasChanged) = (history, true);
                }
            }
        }

        var nowMs = NowMs;
        Note(nowMs, nowMs);
    }

    /// <summary>Forgets the topics that are gone, and returns the file's content.</summary>
    internal byte[] Encode()
    {
        _hasChanged = false;
        var topics = image();
        foreach (var id in _histories.Keys.Where(id => topics.TopicOrNull(id.TopicId) is null).ToList())
        {
            lock (_gate)
            {
                _histories.Remove(id);
            }
        }

        return ArrivalsFile.Encode(NowMs, _histories);
    }

    internal void Save(byte[] content)
    {
        try
        {
            // The folder is not flushed: the older file that a power failure may bring back is true as well.
            AtomicFile.Replace(files, _path, content);
            _isFailureTold = false;
        }
        catch (IOException error)
        {
            _hasChanged = true;
            if (!_isFailureTold)
            {
                _isFailureTold = true;
                events.CannotWriteArrivals(_path, error.Message);
            }
        }
    }

    private long NowMs => jobs.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private async Task RunAsync(CancellationToken stopping)
    {
        Load();
        var saving = Task.CompletedTask;
        long? savedAt = null;
        while (!stopping.IsCancellationRequested)
        {
            await _job.PauseAsync(LookInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Look();
            // The first records after a start or a pause are saved at once. So records beyond the file came within a minute of it.
            if (_hasChanged && saving.IsCompleted && (savedAt is null || jobs.Time.GetElapsedTime(savedAt.Value) >= SaveInterval))
            {
                // The last save has ended, and an error of it fails the job. The looks go on while the disk is slow.
                await saving.ConfigureAwait(false);
                var content = Encode();
                (saving, savedAt) = (Task.Run(() => Save(content), CancellationToken.None), jobs.Time.GetTimestamp());
            }
        }

        await saving.ConfigureAwait(false);
        if (_hasChanged)
        {
            Save(Encode());
        }
    }

    private void Note(long firstMs, long lastMs)
    {
        foreach (var partition in partitions.Each())
        {
            var view = partition.View;
            var (start, end) = (view.LogStartOffset.Value, view.HighWatermark.Value);
            var history = _histories.GetValueOrDefault(partition.Id);
            if (partition.IsReplicated && history is not null)
            {
                // After a start the high watermark stays behind until the other replicas have told theirs.
                end = Math.Max(end, Math.Min(history.End, view.EndOffset.Value));
            }

            if (!(view.IsLeader || partition.IsReplicated) || (history is null ? end == start : end == history.End && history.LastMs <= lastMs))
            {
                continue;
            }

            lock (_gate)
            {
                history ??= _histories[partition.Id] = new ArrivalHistory();
                _hasChanged = true;
                history.SetBackTo(lastMs);
                history.Keep(start, end);
                if (end > history.End)
                {
                    history.Add(new ArrivalSpan(end, firstMs, lastMs));
                }
            }
        }
    }
}
