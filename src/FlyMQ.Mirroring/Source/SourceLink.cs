using FlyMQ.Base.Jobs;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Replication;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// The loops of one mirror with one version of its connection's settings. One asks the source for its leaders, and starts a
/// <see cref="FetchLoop"/> for each. Nothing that a source does ends the process.
/// </summary>
internal sealed class SourceLink : IAsyncDisposable
{
    private const int MaxMetadataBytes = 16 << 20;
    private const int LongestError = 500;

    /// <summary>A broker that is cut off from its cluster never tells of new leaders. So every sixth refresh asks another.</summary>
    private const int RefreshMs = 5000,
        RefreshesOfBroker = 6;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    private readonly MirrorImage _mirror;
    private readonly MirrorParts _parts;
    private readonly Signal _due;
    private readonly Job _job;
    private ClusterClient? _cluster;
    private ConnectionSettings? _settings;
    private int _isFailing;
    private long _copiedBytes;

    /// <param name="wake">Told that a copy has something to report.</param>
    public SourceLink(MirrorImage mirror, MirrorParts parts, Action wake)
    {
        (_mirror, _parts, _due) = (mirror, parts, new Signal(parts.Time));
        Led = new LedMirror(
            mirror,
            parts.Partitions,
            parts.Logs,
            new MirrorLimits(parts.Work.OpenedBytes / 2),
            parts.Time,
            wake
        );
        _job = parts.Jobs.New($"mirror {mirror.Name}");
        _job.Start("finding leaders", RouteAsync);
    }

    public LedMirror Led { get; }

    /// <summary>Includes those of the mirror's earlier links.</summary>
    public long CopiedBytes
    {
        get => Volatile.Read(ref _copiedBytes);
        init => _copiedBytes = value;
    }

    public string Name => _mirror.Name;

    /// <summary>Whether a later state of the mirror has the same way to its source.</summary>
    public bool Reaches(MirrorImage mirror) =>
        mirror.Settings.SealedConnection.AsSpan().SequenceEqual(_mirror.Settings.SealedConnection.AsSpan());

    public void Wake() => _due.Set();

    /// <summary>Logs the first of a row of failures.</summary>
    /// <returns>The error as the partitions show it.</returns>
    public string NoteFailure(Exception error)
    {
        var text = string.Concat(error.Message.Take(LongestError).Select(c => char.IsControl(c) ? ' ' : c));
        if (Interlocked.Exchange(ref _isFailing, 1) == 1)
        {
            return text;
        }

        if (error is IOException or RefusedException or FormatException)
        {
            _parts.Events.CannotRead(Name, text);
        }
        else
        {
            _parts.Events.Unexpected(Name, error);
        }

        return text;
    }

    /// <summary>A fetch has been answered.</summary>
    public void NoteSuccess(int copiedBytes)
    {
        Interlocked.Add(ref _copiedBytes, copiedBytes);
        if (Volatile.Read(ref _isFailing) == 1 && !Led.HasFailures && Interlocked.Exchange(ref _isFailing, 0) == 1)
        {
            _parts.Events.ReadsAgain(Name);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _job.DisposeAsync().ConfigureAwait(false);
        _cluster?.Dispose();
    }

    private async Task RouteAsync(CancellationToken ending)
    {
        var time = _parts.Time;
        var (refreshedAt, refreshes) = (time.GetTimestamp(), 0);
        try
        {
            while (true)
            {
                var isRefresh = time.GetElapsedTime(refreshedAt).TotalMilliseconds >= RefreshMs;
                refreshedAt = isRefresh ? time.GetTimestamp() : refreshedAt;
                var need = Led.NeedOf(all: isRefresh);
                if (need.Topics.Count > 0)
                {
                    var elsewhere = need.IsInDoubt || (isRefresh && ++refreshes % RefreshesOfBroker == 0);
                    await AskAsync(need.Topics, elsewhere, ending).ConfigureAwait(false);
                }

                await _job.PauseAsync(Pause).ConfigureAwait(false);
                var waitMs = need.IsWaiting || need.Topics.Count > 0 ? Pause.TotalMilliseconds : RefreshMs;
                await _due.WaitAsync(TimeSpan.FromMilliseconds(waitMs), ending).ConfigureAwait(false);
            }
        }
        catch (Exception) when (ending.IsCancellationRequested)
        {
            // The link ends.
        }
    }

    private async Task AskAsync(List<string> topics, bool elsewhere, CancellationToken ending)
    {
        try
        {
            if (_cluster is null || _settings is null)
            {
                var source = _parts.Seal.Open(_mirror.Settings.SealedConnection, _parts.Metadata.Image.Secret);
                _settings = SourceSettings.ConnectionOf(source, Name) with { MaxAnswerBytes = MaxMetadataBytes };
                _cluster = new ClusterClient(BrokerAddress.ParseList(source.Bootstrap), _settings);
            }

            var answer = await _cluster.MetadataAsync(topics, elsewhere, ending).ConfigureAwait(false);
            foreach (var fetcher in Led.OnMetadata(topics, answer))
            {
                _job.Start("fetching", new FetchLoop(fetcher, this, _settings, _parts).RunAsync);
            }
        }
        catch (Exception e) when (!ending.IsCancellationRequested)
        {
            Led.OnFailure(NoteFailure(e));
        }
    }
}
