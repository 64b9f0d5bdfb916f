using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Raft;

/// <summary>
/// The metadata quorum over Raft, of one voter or of three. A proposal is on the disks of a majority before it is applied
/// and answered.
/// </summary>
public sealed class RaftMetadataQuorum : IMetadataQuorum, IAsyncDisposable
{
    /// <summary>A command of this size may still wait when larger ones take all the memory that there is for them.</summary>
    private const int SmallBytes = 16 << 10;

    private static readonly CommandResult Busy = new(ErrorCode.RequestTimedOut, "Too many changes of the cluster's metadata wait already. Nothing was changed; try again later.");

    private readonly RaftOptions _options;
    private readonly TimeProvider _time;
    private readonly MetadataEvents _events;
    private readonly Action<string, Exception> _fatal;
    private readonly RaftLog _log;
    private readonly LogApplier _applier;
    private readonly SemaphoreSlim _places;
    private readonly PendingProposals _pending = new();
    private readonly CancellationTokenSource _ended = new();
    private SocketNodeNetwork? _sockets;
    private IVoter _voter;
    private long _pendingBytes;
    private bool _hasFailed;
    private bool _isDisposed;

    private RaftMetadataQuorum(RaftOptions options, TimeProvider time, MetadataEvents events, Action<string, Exception> fatal)
    {
        (_options, _time, _events, _fatal) = (options, time, events, fatal);
        var folder = new MetadataFolder(options, events).Open();
        _log = new RaftLog(options, folder.File, folder.Content, Fail);
        _applier = new LogApplier(options, _log, folder, time, events, Fail);
        _voter = new SoleVoter(options, _log, _applier);
        _places = new SemaphoreSlim(options.MaxPendingProposals);
    }

    public int NodeId => _options.NodeId;

    /// <summary>The connections to the other nodes; null on a single node.</summary>
    public INodeNetwork? Nodes => _options.Network ?? _sockets;

    /// <summary>Whom a starting node of a cluster waits for, as a sentence; null once it has joined.</summary>
    public string? WaitsFor => _voter.WaitsFor;

    public ClusterImage Image => _applier.Image;

    public bool HasPendingCommands => Interlocked.Read(ref _pendingBytes) > 0 || _voter.IsBehind;

    public ImageLimits Limits => _options.Limits;

    public long Term => (_voter as Observer)?.Term ?? _log.Term;

    public long CommitIndex => _voter is Observer ? _applier.Index : _log.CommitIndex;

    /// <summary>How far the log's own threads have come, read without a lock.</summary>
    public MetadataProgress Progress
    {
        get
        {
            // In this order, so that entries applied between the reads do not look like work that is left.
            var applied = _applier.Index;
            // With several voters an entry may rightly wait for the others; alone nothing does.
            return new MetadataProgress(_voter is SoleVoter ? _log.LastIndex : CommitIndex, applied);
        }
    }

    public int? LeaderId => _voter.LeaderId;

    public long ElectionsTotal => _voter.Elections;

    public ImmutableArray<QuorumVoter> Voters =>
    [
        .. _options.VoterIds.Select(id =>
            new QuorumVoter(id, id == NodeId ? _log.LastIndex : _voter.LastIndexOf(id), Nodes?.AddressOf(id) is { } address ? NodeHello.EndPointOf(address) : _options.Voters.GetValueOrDefault(id, _options.Listen))),
    ];

    /// <summary>Another voter has shown at this start that the data folder is an old copy.</summary>
    public bool HasOldFolder => _voter is ClusterVoter { HasOldFolder: true };

    internal RaftLog Log => _log;

    internal IVoter Voter => _voter;

    /// <summary>
    /// Opens the log, joins the quorum and returns; with a single node its image is then complete and it leads. With several, wait with
    /// <see cref="ReadBarrierAsync"/>.
    /// </summary>
    /// <param name="fatal">Called when the log cannot go on (reason, error): the process must end, this node's image is no longer the cluster's.</param>
    /// <exception cref="ClusterFormationException">The folder belongs to another quorum, or the port is taken.</exception>
    /// <exception cref="InvalidDataException">A single node's metadata is damaged.</exception>
    public static async Task<RaftMetadataQuorum> StartAsync(
        RaftOptions options, TimeProvider time, ILoggerFactory loggers, Action<string, Exception> fatal, CancellationToken cancellation = default)
    {
        options.Validate();
        var started = time.GetTimestamp();
        var events = new MetadataEvents(loggers.CreateLogger("FlyMQ.Metadata"));
        var quorum = new RaftMetadataQuorum(options, time, events, fatal);
        try
        {
            await quorum._log.Reserve.FillAsync().WaitAsync(cancellation).ConfigureAwait(false);
            await (options.VoterIds is [_] ? quorum.LeadAloneAsync(cancellation) : quorum.JoinAsync(loggers)).ConfigureAwait(false);
        }
        catch
        {
            await quorum.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        events.Started(options.NodeId, string.Join(", ", options.VoterIds), quorum.Image, (long)time.GetElapsedTime(started).TotalMilliseconds);
        return quorum;
    }

    public async ValueTask<CommandResult> ProposeAsync(MetadataCommand command, CancellationToken cancellation = default)
    {
        using var span = MetadataSpans.Start(command);
        if (span is { Recorded: true })
        {
            // Other nodes append the command in this trace.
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

        var end = _pending.Add();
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

        var replicated = ReplicateAsync(command.Type, new Proposal(command.Id, bytes, command.IsVital), end);
        var result = await replicated.WaitAsync(cancellation).ConfigureAwait(false);
        span?.Answered(result);
        return result;
    }

    public async ValueTask<CommandResult> WaitForPendingAsync(CancellationToken cancellation = default)
    {
        await _pending.WaitAsync(cancellation).ConfigureAwait(false);
        return _voter.IsBehind ? Busy : CommandResult.Ok;
    }

    /// <inheritdoc/>
    /// <remarks>In a cluster it waits for as long as there is no leader.</remarks>
    /// <exception cref="ClusterFormationException">This node cannot join the others.</exception>
    public async ValueTask ReadBarrierAsync(CancellationToken cancellation = default)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended.Token);
        try
        {
            await _voter.ReadBarrierAsync(wait.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new InvalidOperationException(_hasFailed ? "The metadata log failed." : "The metadata quorum is closed.");
        }
    }

    public Task<QuorumStatus?> DescribeAsync(CancellationToken cancellation) => _voter.DescribeAsync(cancellation);

    void IMetadataQuorum.StepDown() => _voter.StepDown();

    public IDisposable Subscribe(Action<ClusterChange> subscriber) => _applier.Subscribe(subscriber);

    /// <summary>Leaves the quorum and closes the log; what is committed is on disk already.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        await _ended.CancelAsync().ConfigureAwait(false);
        await _voter.DisposeAsync().ConfigureAwait(false);
        await (_sockets?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
        await _applier.DisposeAsync().ConfigureAwait(false);
        await _log.DisposeAsync().ConfigureAwait(false);
    }

    private async Task LeadAloneAsync(CancellationToken cancellation)
    {
        await _log.CommitAsync(_log.LastIndex).ConfigureAwait(false);
        _events.LeaderChanged(NodeId, Term);
        await ReadBarrierAsync(cancellation).ConfigureAwait(false);
    }

    private async Task JoinAsync(ILoggerFactory loggers)
    {
        if (_log.State.HasAllMetadata)
        {
            await _log.CommitAsync(_log.LastIndex).ConfigureAwait(false);
            await ReadBarrierAsync().ConfigureAwait(false);
        }

        var directory = new NodeDirectory(NodeId, _options.Voters, _time)
        {
            Address = NodeHello.TextOf(_options.Address ?? _options.Voters[NodeId]),
            DirectoryId = _options.DirectoryId,
            ChecksAccess = _options.ChecksAccess,
            ClusterId = () => VoterParts.ClusterIdOf(_options, _log, _applier),
            Image = () => _voter.HasJoined ? Image : ClusterImage.Empty,
        };
        _sockets = _options.Network is null ? ClusterVoter.Listen(_options, directory, _time, loggers) : null;
        NodeVersions.Serve(Nodes!);
        var parts = new VoterParts(_options, _log, _applier, Nodes!, directory, _time, _events, Fail, _ended.Token);
        if (_options.IsObserver)
        {
            _voter = new Observer(parts);
            return;
        }

        var voter = new ClusterVoter(parts);
        _voter = voter;
        await voter.StartAsync().ConfigureAwait(false);
    }

    // Runs to its end whoever still waits for it: cancellation abandons the wait, never the command.
    private async Task<CommandResult> ReplicateAsync(CommandType type, Proposal proposal, Action end)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(_options.ProposalTimeoutMs), _time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _ended.Token);
        try
        {
            wait.Token.ThrowIfCancellationRequested();
            // A proposal that times out gives its place back, but its entry stays. If others took that place, the log would grow without a limit, and a start reads all of it into memory.
            // Vital commands are refused too: they would wait behind the others, and a deletion can name megabytes of topics.
            return await _voter.CommitAsync(proposal, wait.Token).ConfigureAwait(false) ?? Busy;
        }
        catch (Exception) when (Volatile.Read(ref _hasFailed))
        {
            return new CommandResult(ErrorCode.KafkaStorageError, "The metadata log failed.");
        }
        catch (OperationCanceledException) when (!proposal.MayTakeEffect)
        {
            return new CommandResult(ErrorCode.RequestTimedOut, "The metadata quorum has no leader. Nothing was changed; try again later.");
        }
        catch (Exception error) when (error is OperationCanceledException or ObjectDisposedException)
        {
            _voter.NoteTimeout();
            _events.OutcomeUnknown(type.ToString(), proposal.CommandId, timeout.IsCancellationRequested ? "it timed out" : "the node stops");
            return new CommandResult(ErrorCode.RequestTimedOut, "The metadata quorum did not answer in time; the command may still take effect.");
        }
        finally
        {
            end();
            _places.Release();
            Interlocked.Add(ref _pendingBytes, -proposal.Command.Length);
        }
    }

    // This node's image is no longer the cluster's: it applies and answers nothing more, and the process is told to end, once.
    private void Fail(string reason, Exception error)
    {
        if (!Interlocked.Exchange(ref _hasFailed, true))
        {
            _applier.Stop();
            _ = _ended.CancelAsync();
            _events.Failed(reason, error);
            _fatal(reason, error);
        }
    }
}
