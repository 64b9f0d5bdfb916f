using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.Replication;
using FlyMQ.Replication.Local;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Restoring;
using FlyMQ.Tiering.Uploading;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Tiering;

/// <summary>Gives tiered storage its threads, its quorum and its bucket. It is made when the cluster first tiers a topic.</summary>
internal sealed class TierServices : IAsyncDisposable
{
    private readonly IMetadataQuorum _metadata;
    private readonly Job _job;
    private readonly Savepoints _savepoints;
    private readonly Lazy<IObjectStore>? _store;
    private readonly IDisposable? _subscription;
    private long _askedAtMs = long.MinValue;

    public TierServices(
        IMetadataQuorum metadata,
        LocalPartitions local,
        PartitionSet partitions,
        GroupCoordinator groups,
        TransactionCoordinator transactions,
        INodeNetwork? nodes,
        TierSettings settings,
        JobBoard jobs
    )
    {
        (_metadata, _job) = (metadata, jobs.NewVital("tiering"));
        _store = settings.NewStore is { } newStore ? new Lazy<IObjectStore>(newStore) : null;
        Tiers = new NodeTiers(
            new TierParts
            {
                NodeId = settings.NodeId,
                Store = _store is { } store ? () => store.Value : null,
                Prefix = settings.Prefix,
                Options = settings.Options,
                Producers = settings.Producers,
                Cleaner = settings.CleanerNow ?? (static () => new CleanerOptions()),
                Configs = settings.Configs,
                AgeMsOf = settings.AgeMsOf ?? (static (_, _) => 0),
                Image = () => metadata.Image,
                ProposeAsync = ProposeAsync,
                OnDiskAsync = OnOwnThreadAsync,
                Discard = local.Discard,
                PauseAsync = ms => _job.PauseAsync(TimeSpan.FromMilliseconds(ms)),
                MovedAt = settings.MovedAt,
                Time = settings.Time,
                NewId = Guid.NewGuid,
                Events = new TieringEvents(settings.Logger, settings.Time),
                Stopping = _job.Stopping,
            }
        );
        var uploads = new GroupUploads(Tiers, groups, partitions);
        var steps = new SavepointSteps(Tiers, partitions, transactions, uploads);
        _savepoints = new Savepoints(metadata, nodes, steps, Tiers.Parts);
        if (_store is not null)
        {
            var (upkeep, catalogs) = (new TierUpkeep(Tiers), new CatalogWriter(Tiers, _savepoints));
            var (ofUpkeep, ofCatalogs) = (new Signal(settings.Time), new Signal(settings.Time));
            _subscription = metadata.Subscribe(change =>
            {
                if (change.After.Tiers?.BackupAt > (change.Before.Tiers?.BackupAt ?? 0))
                {
                    Volatile.Write(ref _askedAtMs, Tiers.Parts.MonotonicMs());
                    ofUpkeep.Set();
                    ofCatalogs.Set();
                }
            });
            _job.Start("upkeep of tiered partitions", _ =>
                RepeatAsync(upkeep.RunOnceAsync, upkeep.EndAsync, () =>
                    PauseAsync(ofUpkeep, upkeep.IsInHurry || IsBehindBackup())
                )
            );
            _job.Start("writing of catalogs", _ =>
                RepeatAsync(
                    () => WriteCatalogAsync(catalogs),
                    catalogs.EndAsync,
                    () => PauseAsync(ofCatalogs, metadata.LeaderId == settings.NodeId && catalogs.IsInHurry)
                )
            );
            var copier = new SourceCopier(Tiers, () => metadata.LeaderId == settings.NodeId);
            _job.Start("copying of restored objects", _ => RepeatAsync(copier.RunOnceAsync, copier.EndAsync));
            _job.Start("upload of groups' offsets", _ => RepeatAsync(uploads.RunOnceAsync));
        }
    }

    public NodeTiers Tiers { get; }

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        _subscription?.Dispose();
        await _job.DisposeAsync().ConfigureAwait(false);
        _savepoints.Dispose();
        if (_store is { IsValueCreated: true })
        {
            _store.Value.Dispose();
        }
    }

    // A range takes long enough to read for a thread of its own, and so it takes none from the clients' reads.
    // The threads that clients wait for interrupt it.
    private static Task OnOwnThreadAsync(Action work) =>
        Task.Factory.StartNew(
            () =>
            {
                SchedulerHints.RunLast();
                work();
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private Task WriteCatalogAsync(CatalogWriter catalogs) =>
        _metadata.LeaderId == Tiers.Parts.NodeId ? catalogs.RunOnceAsync() : Task.CompletedTask;

    // The partitions hear of a request a little later than the image has it.
    private bool IsBehindBackup() =>
        Tiers.Parts.MonotonicMs() < Volatile.Read(ref _askedAtMs) + Tiers.Parts.Options.RoundMs;

    // A backup ends the pause between two rounds early, and shortens the next ones.
    private Task PauseAsync(Signal backup, bool isInHurry)
    {
        var options = Tiers.Parts.Options;
        var pause = TimeSpan.FromMilliseconds(isInHurry ? options.BackupRoundMs : options.RoundMs);
        return backup.WaitAsync(pause, _job.Stopping);
    }

    private async Task RepeatAsync(Func<Task> round, Func<Task>? end = null, Func<Task>? pause = null)
    {
        var parts = Tiers.Parts;
        try
        {
            while (true)
            {
                await round().ConfigureAwait(false);
                await (pause?.Invoke() ?? parts.PauseAsync(parts.Options.RoundMs)).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (parts.Stopping.IsCancellationRequested)
        {
            await (end?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
        }
    }

    private async Task<CommandResult> ProposeAsync(MetadataCommand command)
    {
        try
        {
            return await _metadata.ProposeAsync(command, _job.Stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_job.Stopping.IsCancellationRequested)
        {
            return new CommandResult(ErrorCode.RequestTimedOut);
        }
    }
}

/// <param name="NewStore">Null if the node's settings name no bucket.</param>
public sealed record TierSettings(
    int NodeId,
    Func<IObjectStore>? NewStore,
    BucketAddress Address,
    TieringOptions Options,
    ProducerOptions Producers,
    TimeProvider Time,
    ILogger Logger
)
{
    public string Prefix => Address.Prefix;

    public required ConfigResolver Configs { get; init; }

    /// <inheritdoc cref="TierParts.MovedAt"/>
    public long? MovedAt { get; init; }

    public Func<CleanerOptions>? CleanerNow { get; init; }

    /// <inheritdoc cref="TierParts.AgeMsOf"/>
    public Func<TopicIdPartition, Offset, long>? AgeMsOf { get; init; }
}
