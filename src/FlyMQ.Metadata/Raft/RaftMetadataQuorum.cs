using System.Collections.Immutable;
using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNext.Net.Security;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Metadata.Raft;

/// <summary>
/// The metadata quorum over Raft. A single node is a quorum of one on the same path: its proposals are in the log on disk before they are
/// applied and answered.
/// </summary>
public sealed class RaftMetadataQuorum : IMetadataQuorum, IAsyncDisposable
{
    /// <summary>The time between two heartbeats, as a part of the election time-out.</summary>
    private const double HeartbeatThreshold = 0.3;

    /// <summary>A command of this size may still wait when larger ones take all the memory that there is for them.</summary>
    private const int SmallBytes = 16 << 10;

    private static readonly CommandResult Busy = new(ErrorCode.RequestTimedOut, "Too many changes of the cluster's metadata wait already. Nothing was changed; try again later.");

    private readonly RaftOptions _options;
    private readonly TimeProvider _time;
    private readonly MetadataEvents _events;
    private readonly ImmutableDictionary<int, EndPoint> _voters;
    private readonly MetadataLog _state;
    private readonly WriteAheadLog _log;
    private readonly RaftCluster _cluster;
    private readonly SemaphoreSlim _places;
    private readonly LogReserve? _reserve;
    private readonly PendingProposals _pending = new();
    private Task _watch = Task.CompletedTask;
    private long _elections;
    private long _pendingBytes;

    /// <summary>The log's last entry when a proposal last ended without a known outcome.</summary>
    private long _overdueIndex;

    private RaftMetadataQuorum(
        RaftOptions options, TimeProvider time, MetadataEvents events, MetadataLog state, LogReserve? reserve, WriteAheadLog log, RaftCluster cluster)
    {
        _options = options;
        _time = time;
        _events = events;
        _voters = VotersOf(options);
        _state = state;
        _reserve = reserve;
        _log = log;
        _cluster = cluster;
        _places = new SemaphoreSlim(options.MaxPendingProposals);
    }

    public int NodeId => _options.NodeId;

    public ClusterImage Image => _state.Image;

    public bool HasPendingCommands => Interlocked.Read(ref _pendingBytes) > 0 || IsBehind;

    public ImageLimits Limits => _options.Limits;

    public long Term => ((IPersistentState)_log).Term;

    public long CommitIndex => _log.LastCommittedEntryIndex;

    /// <summary>How far the log's own threads have come, read without a lock.</summary>
    public MetadataProgress Progress
    {
        get
        {
            // In this order, so that entries applied between the reads do not look like work that is left.
            var applied = AppliedIndex;
            var committed = _log.LastCommittedEntryIndex;
            // With several voters an entry may rightly wait for the others; alone nothing does.
            return new MetadataProgress(_voters.Count == 1 ? Math.Max(committed, _log.LastEntryIndex) : committed, Math.Min(applied, committed));
        }
    }

    public int? LeaderId => IdOf(_cluster.Leader?.EndPoint);

    public long ElectionsTotal => Interlocked.Read(ref _elections);

    public ImmutableArray<QuorumVoter> Voters =>
        [.. _voters.OrderBy(v => v.Key).Select(v => new QuorumVoter(v.Key, v.Key == _options.NodeId ? _log.LastEntryIndex : -1, v.Value))];

    private long AppliedIndex => Math.Max(_log.LastAppliedIndex, _state.AppliedIndex);

    // A proposal that times out gives its place back, but its entry stays. If others took that place, the log would grow without a limit, and a start reads all of it into memory.
    // Vital commands are refused too: they would wait behind the others, and a deletion can name megabytes of topics.
    private bool IsBehind => AppliedIndex < Math.Min(Volatile.Read(ref _overdueIndex), _log.LastEntryIndex);

    /// <summary>
    /// Opens the log, joins the quorum and returns; with a single node its image is then complete and it leads. With several, wait with
    /// <see cref="ReadBarrierAsync"/>.
    /// </summary>
    /// <param name="fatal">Called when the log cannot go on (reason, error): the process must end, this node's image is no longer the cluster's.</param>
    public static Task<RaftMetadataQuorum> StartAsync(
        RaftOptions options, TimeProvider time, ILoggerFactory loggers, Action<string, Exception> fatal, CancellationToken cancellation = default) =>
        StartAsync(options, time, loggers, fatal, static (o, s) => new DurableLog(o, s), cancellation);

    /// <summary>The seam for the test that shows what the stock log loses.</summary>
    internal static async Task<RaftMetadataQuorum> StartAsync(
        RaftOptions options,
        TimeProvider time,
        ILoggerFactory loggers,
        Action<string, Exception> fatal,
        Func<WriteAheadLog.Options, IStateMachine, WriteAheadLog> openLog,
        CancellationToken cancellation)
    {
        options.Validate();
        var started = time.GetTimestamp();
        var events = new MetadataEvents(loggers.CreateLogger("FlyMQ.Metadata"));
        var state = new MetadataLog(options, Path.Combine(options.Folder, "snapshots"), time, events, fatal);
        state.RemoveUnfinishedSnapshots();
        // Before the log is built: it asks the state machine where its snapshot ends.
        await state.RestoreAsync(cancellation).ConfigureAwait(false);
        // Entries of other nodes come without asking for room.
        var reserve = VotersOf(options).Count == 1 ? new LogReserve(LogOptions(options).Location) : null;
        var log = openLog(LogOptions(options), state);
        var cluster = new RaftCluster(ClusterOptions(options, loggers)) { AuditTrail = (IPersistentState)log };
        var quorum = new RaftMetadataQuorum(options, time, events, state, reserve, log, cluster);
        cluster.LeaderChanged += quorum.OnLeaderChanged;
        await cluster.StartAsync(cancellation).ConfigureAwait(false);
        quorum._watch = quorum.WatchLogAsync();
        if (quorum._voters.Count == 1)
        {
            await quorum.ReadBarrierAsync(cancellation).ConfigureAwait(false);
        }

        events.Started(options.NodeId, string.Join(", ", quorum._voters.Keys.Order()), state.Image, (long)time.GetElapsedTime(started).TotalMilliseconds);
        return quorum;
    }

    public async ValueTask<CommandResult> ProposeAsync(MetadataCommand command, CancellationToken cancellation = default)
    {
        if (LeaderId != _options.NodeId)
        {
            return new CommandResult(ErrorCode.NotController, "Another node leads the metadata quorum, or none does.");
        }

        using var span = MetadataSpans.Start(command);
        if (span is { Recorded: true })
        {
            // Other nodes apply the command in this trace.
            command = command with { TraceParent = span.Id };
        }

        if (CommandCodec.TryEncode(command, Limits, out var bytes) is { } refusal)
        {
            span?.Answered(refusal);
            return refusal;
        }

        // A caller may give up at once and ask again, and its command still waits.
        if (Interlocked.Add(ref _pendingBytes, bytes.Length) - bytes.Length > _options.MaxPendingBytes * (bytes.Length > SmallBytes ? 1 : 2) && !command.IsVital)
        {
            Interlocked.Add(ref _pendingBytes, -bytes.Length);
            span?.Answered(Busy);
            return Busy;
        }

        var (proposal, end) = (new Proposal(command.Id), _pending.Add());
        try
        {
            await _places.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch
        {
            Interlocked.Add(ref _pendingBytes, -bytes.Length);
            end();
            throw;
        }

        var replicated = ReplicateAsync(command, bytes, proposal, end);
        var result = await replicated.WaitAsync(cancellation).ConfigureAwait(false);
        span?.Answered(result);
        return result;
    }

    public async ValueTask<CommandResult> WaitForPendingAsync(CancellationToken cancellation = default)
    {
        await _pending.WaitAsync(cancellation).ConfigureAwait(false);
        return IsBehind ? Busy : CommandResult.Ok;
    }

    // Called by a proposal that has its place. One that still waits for a place will need room further on, because the log grows meanwhile.
    private async ValueTask<CommandResult?> RefusalForRoomAsync(MetadataCommand command, int bytes)
    {
        // In this order, so that an entry that is written in between is counted twice instead of never.
        var pending = _options.MaxPendingProposals - _places.CurrentCount;
        return _reserve is null || await _reserve.TryTakeAsync(_log.LastEntryIndex, pending, bytes, command.IsVital).ConfigureAwait(false)
            ? null
            : new CommandResult(ErrorCode.KafkaStorageError, $"The disk is full: the metadata log in {_options.Folder} has no room for the change. Try again when there is room.");
    }

    // Runs to its end whoever still waits for it: cancellation abandons the wait, never the command.
    private async Task<CommandResult> ReplicateAsync(MetadataCommand command, ReadOnlyMemory<byte> bytes, Proposal proposal, Action end)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(_options.ProposalTimeoutMs), _time);
        try
        {
            if (IsBehind)
            {
                return Busy;
            }

            if (await RefusalForRoomAsync(command, bytes.Length).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }

            var entry = new BinaryLogEntry { Term = Term, Content = bytes, Context = proposal };
            await _cluster.ReplicateAsync(entry, timeout.Token).ConfigureAwait(false);
            return await proposal.Result.WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is OperationCanceledException or NotLeaderException or ObjectDisposedException)
        {
            Volatile.Write(ref _overdueIndex, _log.LastEntryIndex);
            _events.OutcomeUnknown(command.Type.ToString(), command.Id, error.Message);
            return new CommandResult(ErrorCode.RequestTimedOut, "The metadata quorum did not answer in time; the command may still take effect.");
        }
        catch (Exception error) when (IsFaultOfTheLog(error))
        {
            _state.Fail("the log failed", error);
            return new CommandResult(ErrorCode.KafkaStorageError, "The metadata log failed.");
        }
        finally
        {
            end();
            _places.Release();
            Interlocked.Add(ref _pendingBytes, -bytes.Length);
        }
    }

    public ValueTask ReadBarrierAsync(CancellationToken cancellation = default) =>
        _cluster.ApplyReadBarrierAsync(ReadBarrierType.Strong, cancellation);

    public IDisposable Subscribe(Action<ClusterChange> subscriber) => _state.Subscribe(subscriber);

    /// <summary>Leaves the quorum and closes the log; what is committed is on disk already.</summary>
    public async ValueTask DisposeAsync()
    {
        _cluster.LeaderChanged -= OnLeaderChanged;
        await _cluster.StopAsync(CancellationToken.None).ConfigureAwait(false);
        await _cluster.DisposeAsync().ConfigureAwait(false);
        await _log.DisposeAsync().ConfigureAwait(false);
        await _watch.ConfigureAwait(false);
        await _state.DisposeAsync().ConfigureAwait(false);
        _places.Dispose();
    }

    // A fault of the log is permanent, and the library reports it only to calls that wait. So one call always waits.
    private async Task WatchLogAsync()
    {
        try
        {
            while (true)
            {
                await _log.WaitForApplyAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is ObjectDisposedException or OperationCanceledException)
        {
            // Closed.
        }
        catch (Exception error)
        {
            // Any exception counts as a fault: without this waiter nobody would hear of the next one.
            _state.Fail("the log failed", error);
        }
    }

    // Calls made after the fault get the fault itself. Calls that were already waiting get another exception with the fault as its inner exception.
    private static bool IsFaultOfTheLog(Exception? error) => error is WriteAheadLog.InternalException || (error is not null && IsFaultOfTheLog(error.InnerException));

    private void OnLeaderChanged(RaftCluster<RaftClusterMember> cluster, RaftClusterMember? leader)
    {
        if (leader is not null)
        {
            Interlocked.Increment(ref _elections);
        }

        _events.LeaderChanged(IdOf(leader?.EndPoint), Term);
    }

    private int? IdOf(EndPoint? address)
    {
        foreach (var (id, voter) in _voters)
        {
            if (voter.Equals(address))
            {
                return id;
            }
        }

        return null;
    }

    private static ImmutableDictionary<int, EndPoint> VotersOf(RaftOptions options) =>
        options.Voters.IsEmpty ? options.Voters.Add(options.NodeId, options.Listen) : options.Voters;

    private static WriteAheadLog.Options LogOptions(RaftOptions options) => new()
    {
        Location = Path.Combine(options.Folder, "log"),
        // The default, shared memory, dies by SIGBUS on a full disk and holds a mapping per 64 entries.
        MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
        HashAlgorithm = WriteAheadLog.IntegrityHashAlgorithm.Crc32,
        ChunkSize = LogReserve.DataPageBytes,
    };

    private static RaftCluster.NodeConfiguration ClusterOptions(RaftOptions options, ILoggerFactory loggers)
    {
        var voters = VotersOf(options);
        if (voters.Count == 1)
        {
            return new RaftCluster.CustomTransportConfiguration(options.Listen, new NoPeers(), new NoPeers())
            {
                ConfigurationStorage = new StaticVoters(voters.Values),
                PublicEndPoint = voters[options.NodeId],
                ColdStart = true,
                LowerElectionTimeout = options.ElectionTimeoutMinMs,
                UpperElectionTimeout = options.ElectionTimeoutMaxMs,
                HeartbeatThreshold = HeartbeatThreshold,
                IsLeaderLeaseEnabled = false,
                LoggerFactory = loggers,
            };
        }

        return new RaftCluster.TcpConfiguration(options.Listen)
        {
            ConfigurationStorage = new StaticVoters(voters.Values),
            PublicEndPoint = voters[options.NodeId],
            ColdStart = false,
            LowerElectionTimeout = options.ElectionTimeoutMinMs,
            UpperElectionTimeout = options.ElectionTimeoutMaxMs,
            RequestTimeout = TimeSpan.FromMilliseconds(options.RequestTimeoutMs),
            ConnectTimeout = TimeSpan.FromMilliseconds(options.RequestTimeoutMs),
            HeartbeatThreshold = HeartbeatThreshold,
            AggressiveLeaderStickiness = true,
            // A stale lease was reported valid after SIGSTOP; reads take the barrier instead.
            IsLeaderLeaseEnabled = false,
            TransmissionBlockSize = 65_535,
            LoggerFactory = loggers,
            SslOptions = options.Tls is not { } tls ? null : new SslOptions { ServerOptions = tls.Server, ClientOptions = tls.Client },
        };
    }
}
