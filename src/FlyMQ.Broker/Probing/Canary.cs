using System.Net;
using System.Net.Sockets;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Probing;

/// <summary>
/// The broker as its own client. In each round it connects to a listener, produces a record, and fetches it. It tries again until that succeeds, so a round that fails is one that takes long.
/// While the disk is full it only fetches. Its loop owns the state, and any thread may read <see cref="Facts"/>.
/// </summary>
/// <param name="dispatcher">Serves the canary's requests, and knows only its topic.</param>
internal sealed class Canary(CanaryOptions options, CanaryTopic topic, RequestDispatcher dispatcher, ClientListeners listeners, ILogStore logs, JobBoard jobs, CanaryEvents events)
    : IAsyncDisposable
{
    private const int LongestRetryPauseMs = 1000;

    private readonly Job _job = jobs.New("canary");
    private volatile State? _state;
    private Task? _ended;

    /// <summary>No lock, and no wait.</summary>
    public CanaryFacts Facts => _state is not { } state
        ? new CanaryFacts(null, TimeSpan.Zero, null)
        : new CanaryFacts(state.Last, Time.GetElapsedTime(state.DueAt) is { Ticks: > 0 } pending && !(state.Writes && IsDiskFull) ? pending : TimeSpan.Zero, state.Failure);

    private TimeProvider Time => jobs.Time;

    private bool IsDiskFull => logs.IsFull || logs.LacksRoom;

    /// <summary>Returns at once. The first round comes an interval later, so that the first clients have the broker for themselves.</summary>
    /// <param name="listener">An address that a listener is bound to.</param>
    public void Start(IPEndPoint listener)
    {
        _state = NextRound(last: null);
        _job.Start(_ => RunAsync(listener));
    }

    /// <summary>Gives up the round under way and closes the topic. It may be called again.</summary>
    public ValueTask DisposeAsync() => new(_ended ??= EndAsync());

    private async Task EndAsync()
    {
        await _job.DisposeAsync().ConfigureAwait(false);
        _state = null;
        topic.Close();
    }

    private async Task RunAsync(IPEndPoint listener)
    {
        while (!_job.Stopping.IsCancellationRequested)
        {
            await PauseAsync(options.IntervalMs).ConfigureAwait(false);
            _state = NextRound(await RoundAsync(listener).ConfigureAwait(false) ?? _state!.Last);
        }
    }

    // A round counts from when it is due, because a thread pool that hangs would never begin it.
    private State NextRound(TimeSpan? last) => new(last, Time.GetTimestamp() + (long)(options.IntervalMs / 1000.0 * Time.TimestampFrequency));

    /// <returns>The round's duration; null when the broker ends.</returns>
    private async Task<TimeSpan?> RoundAsync(IPEndPoint listener)
    {
        var began = Time.GetTimestamp();
        var writes = !IsDiskFull;
        while (!_job.Stopping.IsCancellationRequested)
        {
            _state = _state! with { Writes = writes };
            var failure = await TryAsync(listener, writes).ConfigureAwait(false);
            if (failure is null)
            {
                return Succeeded(Time.GetElapsedTime(began));
            }

            if (writes && (failure is StorageFullException || IsDiskFull))
            {
                // The storage check tells of a full disk. The round begins anew, as a consumer.
                (began, writes) = (Time.GetTimestamp(), false);
                _state = new State(_state.Last, began);
            }
            else if (!_job.Stopping.IsCancellationRequested)
            {
                Failed(failure);
                await PauseAsync(Math.Min(options.IntervalMs, LongestRetryPauseMs)).ConfigureAwait(false);
                writes = !IsDiskFull;
            }
        }

        return null;
    }

    /// <returns>Null when the attempt has succeeded.</returns>
    private async Task<Exception?> TryAsync(IPEndPoint listener, bool writes)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(options.TimeoutMs), Time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _job.Stopping);
        try
        {
            var partition = writes ? await topic.OpenAsync().ConfigureAwait(false) : topic.Partition;
            // A new connection each time, because a listener that accepts nobody still serves the old ones.
            using var connection = new OwnConnection(listener, dispatcher);
            listeners.Expect(connection);
            var client = new CanaryClient(await connection.OpenAsync(givenUp.Token).ConfigureAwait(false), givenUp.Token);
            // On a full disk any answer will do: the log may be missing, or fenced for want of room.
            await (writes
                ? client.WriteAndReadAsync(partition!.Id, Time.GetUtcNow().ToUnixTimeMilliseconds(), options.TimeoutMs)
                : client.FetchAsync(partition?.Id ?? new TopicIdPartition(Guid.NewGuid(), 0), partition?.View.LogStartOffset ?? Offset.Zero)).ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            // The round logs it. A canary that ended would keep the broker unready until a restart.
            return e;
        }
    }

    private TimeSpan Succeeded(TimeSpan took)
    {
        if (_state!.Failure is not null)
        {
            events.Recovered((long)took.TotalMilliseconds);
        }

        return took;
    }

    private void Failed(Exception failure)
    {
        if (failure.Message == _state!.Failure)
        {
            return;
        }

        _state = _state with { Failure = failure.Message };
        if (failure is IOException or SocketException or UnauthorizedAccessException)
        {
            events.Failed(failure.Message);
        }
        else
        {
            events.Broke(failure);
        }
    }

    private async Task PauseAsync(int ms) => await _job.PauseAsync(TimeSpan.FromMilliseconds(ms)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <param name="Last">The duration of the last round that succeeded.</param>
    /// <param name="DueAt">The timestamp at which the next round, or the one under way, is due.</param>
    private sealed record State(TimeSpan? Last, long DueAt)
    {
        /// <summary>The attempt under way produces, and may wait for room on the disk.</summary>
        public bool Writes { get; init; }

        public string? Failure { get; init; }
    }
}
