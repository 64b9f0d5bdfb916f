using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using System.Threading.Channels;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Replication.Local;

/// <summary>
/// Makes this node's logs and partitions what the cluster's image says: creates, leads, resigns, reconfigures, deletes. One loop owns the partitions, and applies all
/// changes that have come since its last turn. It creates and deletes no files itself: <see cref="TopicFiles"/> does, and notifies the loop when it has finished a piece.
/// </summary>
public sealed class LocalPartitions : ILocalPartitions, IAsyncDisposable
{
    /// <summary>Logs that are created or deleted in one piece, between which other topics have their turn.</summary>
    private const int PieceLogs = 100;

    /// <summary>The piece of a topic whose creation begins while no other is under way. Each piece costs two flushes. Other topics do not wait for it, because several pieces run at once.</summary>
    private const int LargePieceLogs = 2000;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ExpiryInterval = TimeSpan.FromMinutes(1);

    private readonly IMetadataQuorum _metadata;
    private readonly ILogStore _logs;
    private readonly PartitionSet _partitions;
    private readonly ConfigResolver _configs;
    private readonly ProducerOptions _producers;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly TopicEvents _events;
    private readonly Action<string> _failed;
    private readonly Channel<Action> _steps = Channel.CreateUnbounded<Action>(new UnboundedChannelOptions { SingleReader = true });
    private readonly PendingChanges _changes = new();
    private readonly TopicFiles _files;
    private readonly ThrottledReplicas _throttled;
    private readonly LocalProgress _progress = new();
    private readonly HashSet<TopicIdPartition> _underWay = [];
    private readonly HashSet<Guid> _toRetry = [];
    private readonly List<(string Topic, TopicIdPartition Id)> _toDiscard = [];
    private readonly ConcurrentDictionary<TopicIdPartition, bool> _unserved = new();
    private readonly ITimer _retry;
    private readonly ITimer _expiry;
    private readonly int _nodeId;
    private ClusterImage _image = ClusterImage.Empty;
    private volatile int _producerExpirationMs;
    private volatile bool _hasLostContact;
    private bool _isReviewDue;

    // Requests read these two: the partitions of the image that the loop has applied, and those of deleted topics whose logs are still there.
    private long _followedPartitions;
    private long _leavingPartitions;

    // The image by which the start has kept or left its logs. Null once the first change has come.
    private ClusterImage? _sortedBy;
    private NodeTiers? _tiers;
    private IDisposable? _subscription;
    private Task _following = Task.CompletedTask;

    public LocalPartitions(
        int nodeId, IMetadataQuorum metadata, ILogStore logs, PartitionSet partitions, ConfigResolver configs, ProducerOptions producers, TimeProvider time,
        ILoggerFactory loggers, Action<string> failed)
    {
        _nodeId = nodeId;
        _metadata = metadata;
        _logs = logs;
        _partitions = partitions;
        _configs = configs;
        _producers = producers with { ChangedExpirationMs = () => _producerExpirationMs };
        _time = time;
        _loggers = loggers;
        _events = new TopicEvents(loggers.CreateLogger("FlyMQ.Topics"));
        _failed = failed;
        _files = new TopicFiles(error => Post(() => ExceptionDispatchInfo.Throw(error)));
        _throttled = new ThrottledReplicas(configs, time);
        Leaders = new NamedLeaders(nodeId, partitions);
        _retry = time.CreateTimer(_ => Post(Retry), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _expiry = time.CreateTimer(_ => Post(ExpireProducers), null, ExpiryInterval, ExpiryInterval);
    }

    /// <summary>Topics that are gone, told after their partitions are closed. Called on its loop.</summary>
    public event Action<TopicImage>? TopicDeleted;

    /// <summary>Told when a partition of this node is led or no longer led. Called on its loop.</summary>
    public event Action<Partition, bool>? LeadershipChanged;

    /// <summary>Told the leader of a partition with several replicas, whenever it may have changed; <see cref="PartitionImage.NoLeader"/> also when this node leads, and when the partition closes. Called on its loop.</summary>
    public event Action<Partition, int>? Assigned;

    /// <summary>Called once, on its loop, when the cluster first tiers a topic.</summary>
    public Func<NodeTiers>? StartTiering { get; set; }

    /// <summary>Called on its loop after each change, while the cluster has a mirror or has just had one.</summary>
    public Action? MirrorsChanged { get; set; }

    /// <summary>The leaders that clients are told.</summary>
    public NamedLeaders Leaders { get; }

    /// <summary>The controller gives preferred replicas their leaderships back.</summary>
    public bool BalancesLeaders { get; set; }

    /// <summary>After the last <see cref="ReviewLeaderships"/>, no partition here is served together with other replicas.</summary>
    public bool ServesAlone { get; private set; }

    /// <summary>Follows from now on; returns when what the image says now is there.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        // The image may be shown before everything committed is applied, and what it lacks would look like a stray.
        await _metadata.ReadBarrierAsync(cancellation).ConfigureAwait(false);
        _sortedBy = _metadata.Image;
        await LeaveUnknownLogsAsync(_sortedBy).ConfigureAwait(false);
        _subscription = _metadata.Subscribe(OnChange);
        _following = FollowAsync();
        await _progress.WaitForAsync(_metadata.Image.Version, cancellation).ConfigureAwait(false);
        await _progress.WaitForAllAsync(cancellation).ConfigureAwait(false);
    }

    public ValueTask WaitForAsync(long imageVersion, CancellationToken cancellation) => _progress.WaitForAsync(imageVersion, cancellation);

    public async ValueTask<string?> WaitForAsync(long imageVersion, Guid topicId, CancellationToken cancellation)
    {
        await _progress.WaitForAsync(imageVersion, cancellation).ConfigureAwait(false);
        return await _progress.WaitForTopicAsync(topicId, cancellation).ConfigureAwait(false);
    }

    public (ErrorCode Error, string Message)? RefusalOf(int partitions, ImageLimits limits) =>
        limits.RefusalOfPartitions(_metadata.Image, partitions)
        ?? ((RefusalWhileDeleting(partitions, limits) ?? _logs.RefusalOf(partitions)) is { } refusal ? (ErrorCode.KafkaStorageError, refusal) : null);

    /// <summary>Replaces a follower's log by an empty one, unless the leader epoch in which that was allowed is over. Any thread.</summary>
    public void Discard(Partition partition, LeaderEpoch epoch) => Post(() =>
    {
        if (_partitions.Find(partition.Id) != partition || partition.View.LeaderEpoch != epoch || _logs.Failure is not null)
        {
            return;
        }

        _events.CopiesAgain(partition.Topic, partition.Id.Partition, partition.Log.FenceReason ?? "Its leader no longer has the records that follow it.");
        Close(partition);
        Discard(partition.Log);
    });

    /// <summary>Suspends the leaderships that may have passed to other nodes, and resumes the others. Any thread.</summary>
    /// <param name="hasLostContact">The node cannot trust its image.</param>
    /// <param name="sessionMs">A follower that is silent for so long may follow another node.</param>
    public void ReviewLeaderships(bool hasLostContact, long sessionMs)
    {
        _hasLostContact = hasLostContact;
        if (!Interlocked.Exchange(ref _isReviewDue, true))
        {
            Post(() => Review(sessionMs));
        }
    }

    /// <summary>The partitions that could not be created or led since the last call. Any thread.</summary>
    public IEnumerable<TopicIdPartition> TakeUnserved() => _unserved.IsEmpty ? [] : [.. _unserved.Keys.Where(id => _unserved.TryRemove(id, out _))];

    /// <summary>Stops following and closes all partitions.</summary>
    public async ValueTask DisposeAsync()
    {
        _subscription?.Dispose();
        await _retry.DisposeAsync().ConfigureAwait(false);
        await _expiry.DisposeAsync().ConfigureAwait(false);
        _steps.Writer.TryComplete();
        await _following.ConfigureAwait(false);
        await _files.DisposeAsync().ConfigureAwait(false);
        foreach (var partition in _partitions.All)
        {
            partition.Close();
        }

        _progress.Dispose();
    }

    // A deleted partition takes memory until its log is gone, and clients can create logs faster than the disk deletes them.
    private string? RefusalWhileDeleting(int added, ImageLimits limits)
    {
        var existing = _metadata.Image.PartitionCount;
        var leaving = Math.Max(0, Volatile.Read(ref _followedPartitions) - existing) + Volatile.Read(ref _leavingPartitions);
        return leaving == 0 || existing + leaving + added <= limits.Partitions
            ? null
            : $"There are {existing} partitions, {leaving} are still being deleted, and {added} more are asked for; accepted: at most {limits.Partitions} in all. Try again when the deletion is done.";
    }

    private void Post(Action step) => _steps.Writer.TryWrite(step);

    private void Review(long sessionMs)
    {
        Interlocked.Exchange(ref _isReviewDue, false);
        var (hasLostContact, servesAlone) = (_hasLostContact, true);
        HashSet<Guid> changed = [];
        foreach (var partition in _partitions.Each())
        {
            if (partition.Leader?.Review(hasLostContact, sessionMs) == true)
            {
                changed.Add(partition.Id.TopicId);
                LeadershipChanged?.Invoke(partition, partition.View.IsLeader);
            }

            servesAlone &= partition.Replicas.InSync == 1 || !(partition.View.IsLeader || partition.Follower is { HasLostLeader: false });
        }

        foreach (var topic in changed.Select(_image.TopicOrNull).OfType<TopicImage>())
        {
            Leaders.Forget(topic.Id);
            Leaders.Follow(topic);
        }

        ServesAlone = hasLostContact && servesAlone;
    }

    private void OnChange(ClusterChange change)
    {
        // A subscription begins with the image of its moment. It does not tell of topics that were deleted since the logs were sorted.
        if (_sortedBy is { } sortedBy)
        {
            change = ClusterChange.Between(sortedBy, change.After).Then(change);
            _sortedBy = null;
        }

        if (_changes.Add(change))
        {
            Post(() => Apply(_changes.Take()));
        }
    }

    private async Task FollowAsync()
    {
        try
        {
            await foreach (var step in _steps.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                step();
            }
        }
        catch (Exception e)
        {
            _events.FollowingFailed(e);
            _failed($"The node could not follow the cluster's metadata: {e.Message}");
        }
    }

    private void Apply(PendingChanges.Merged change)
    {
        _image = change.After;
        _producerExpirationMs = _image.Configs.IsEmpty ? 0 : _configs.BrokerInt(_image, "producer.id.expiration.ms");
        _throttled.SetRates(_image);
        _tiers ??= _image.Tiers is null ? null : StartTiering?.Invoke();
        // Deleted before created: a topic that was created again has the folders of its predecessor's name.
        foreach (var (id, version) in change.Topics)
        {
            if (change.After.TopicOrNull(id) is null && change.Before.TopicOrNull(id) is { } gone)
            {
                Delete(gone, version);
            }
        }

        // After the deletions are counted, so that a request misses none of them.
        Volatile.Write(ref _followedPartitions, _image.PartitionCount);

        // By name, so that of too many topics the same ones are measured one by one after a restart.
        foreach (var topic in change.Topics.Keys.Select(change.After.TopicOrNull).OfType<TopicImage>().OrderBy(t => t.Name, StringComparer.Ordinal))
        {
            _partitions.Traffic.Of(topic.Id, topic.Partitions.Length);
            Update(topic, change.Topics[topic.Id]);
        }

        if (change.ConfiguresBroker)
        {
            foreach (var ofTopic in _partitions.All.GroupBy(p => p.Id.TopicId))
            {
                Configure(_image.TopicOrNull(ofTopic.Key), ofTopic);
            }
        }

        if (!change.Before.Mirrors.IsEmpty || !_image.Mirrors.IsEmpty)
        {
            MirrorsChanged?.Invoke();
        }

        _progress.Reached(change.After.Version);
    }

    private void Update(TopicImage topic, long version)
    {
        var missing = new List<TopicIdPartition>();
        var here = new List<Partition>();
        for (var index = 0; index < topic.Partitions.Length; index++)
        {
            var id = new TopicIdPartition(topic.Id, index);
            if (_underWay.Contains(id) || !TryKeep(id, topic.Partitions[index]))
            {
                continue;
            }

            if (_partitions.Find(id) is { } partition)
            {
                here.Add(partition);
            }
            else if (_logs.Find(id) is { } log)
            {
                Open(topic, log);
            }
            else
            {
                missing.Add(id);
            }
        }

        Configure(topic, here);
        foreach (var partition in here)
        {
            FollowLeader(partition, topic.Partitions[partition.Id.Partition]);
        }

        Leaders.Follow(topic);
        foreach (var piece in missing.Chunk(_underWay.Count == 0 ? LargePieceLogs : PieceLogs))
        {
            Create(topic, piece, version);
        }
    }

    /// <summary>False if this node has no replica of a partition, or has to empty it first. A log that a move has outdated is then closed and deleted.</summary>
    private bool TryKeep(TopicIdPartition id, PartitionImage state)
    {
        var isAssigned = state.Replicas.Contains(_nodeId);
        if ((isAssigned && !state.IsMoving) || _logs.Find(id) is not { } log)
        {
            return isAssigned;
        }

        var partition = _partitions.Find(id);
        var seen = partition?.View.LeaderEpoch ?? LeaderEpoch.None;
        if (isAssigned && !MovedLogs.MayHaveMissedCleaning(log, state, _nodeId, seen))
        {
            return true;
        }

        if (partition is not null)
        {
            Close(partition);
        }

        if (_logs.Failure is not null)
        {
            return false;
        }

        if (isAssigned)
        {
            _events.CopiesAgain(log.Topic, id.Partition, "Its move was interrupted, and compaction may have gone on without it.");
            Discard(log);
        }
        else if (MovedLogs.HasLeft(seen > log.LatestEpoch ? seen : log.LatestEpoch, state, _nodeId))
        {
            _events.MovedAway(log.Topic, id.Partition);
            Discard(log);
        }

        return false;
    }

    private void Discard(IPartitionLog log)
    {
        _underWay.Add(log.Id);
        _toDiscard.Add((log.Topic, log.Id));
        // Behind the other requests that have come, because each call writes a checkpoint.
        Post(DiscardLogs);
    }

    private void Create(TopicImage topic, TopicIdPartition[] ids, long version)
    {
        _underWay.UnionWith(ids);
        _progress.Begin(topic.Id);
        var config = LogConfigOf(topic);
        // The piece may wait for long, so it must not keep the topic's image. Each change of the topic makes another one.
        var (name, topicId) = (topic.Name, topic.Id);
        _files.Create(name, version, async () =>
        {
            string? failure = null;
            try
            {
                // A topic that was deleted meanwhile needs no logs.
                if (_metadata.Image.TopicOrNull(topicId) is not null)
                {
                    await _logs.CreateAsync(name, ids, config).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
            {
                failure = e.Message;
                _events.CannotCreate(name, ids[0].Partition, ids[^1].Partition, e.Message);
            }

            Post(() => Created(topicId, ids, failure));
        });
    }

    private void Created(Guid topicId, TopicIdPartition[] ids, string? failure)
    {
        _underWay.ExceptWith(ids);
        if (_image.TopicOrNull(topicId) is { } topic)
        {
            foreach (var log in ids.Select(_logs.Find).OfType<IPartitionLog>())
            {
                if (TryKeep(log.Id, topic.Partitions[log.Id.Partition]))
                {
                    Open(topic, log);
                }
            }

            Leaders.Follow(topic);
            if (failure is not null)
            {
                RetryLater(topicId);
                foreach (var id in ids.Where(id => _logs.Find(id) is null && topic.Partitions[id.Partition].Replicas.Length > 1))
                {
                    _unserved[id] = true;
                }
            }
        }

        _progress.End(topicId, failure);
    }

    private void RetryLater(Guid topicId)
    {
        // Only the first topic starts the timer. Otherwise topics that fail all the time would put off the retry for ever.
        if (_toRetry.Count == 0)
        {
            _retry.Change(RetryInterval, Timeout.InfiniteTimeSpan);
        }

        _toRetry.Add(topicId);
    }

    // The disk may have room again, or whatever else was lacking.
    private void Retry()
    {
        Guid[] topics = [.. _toRetry];
        _toRetry.Clear();
        DiscardLogs();
        var underWay = _underWay.Select(id => id.TopicId).ToHashSet();
        foreach (var topic in topics.Select(_image.TopicOrNull).OfType<TopicImage>())
        {
            if (underWay.Contains(topic.Id))
            {
                // Requests wait until no piece of the topic is left. With the first pieces begun again before the last have ended, that would never be.
                RetryLater(topic.Id);
            }
            else
            {
                Update(topic, _image.Version);
            }
        }
    }

    private void DiscardLogs()
    {
        foreach (var ofTopic in _toDiscard.GroupBy(log => (Name: log.Topic, log.Id.TopicId), log => log.Id))
        {
            var ((name, topicId), ids) = (ofTopic.Key, ofTopic.ToArray());
            _files.Delete(name, _image.Version, async () =>
            {
                try
                {
                    await _logs.DiscardAsync(ids).ConfigureAwait(false);
                    Post(() => Discarded(topicId, ids));
                }
                catch (IOException e)
                {
                    _events.CannotDiscard(name, e.Message);
                    Post(() =>
                    {
                        _toDiscard.AddRange(ids.Select(id => (name, id)));
                        RetryLater(topicId);
                    });
                }
            });
        }

        _toDiscard.Clear();
    }

    private void Discarded(Guid topicId, TopicIdPartition[] ids)
    {
        _underWay.ExceptWith(ids);
        if (_image.TopicOrNull(topicId) is { } topic)
        {
            Update(topic, _image.Version);
        }
    }

    private void Close(Partition partition)
    {
        _partitions.Remove(partition);
        _tiers?.Forget(partition);
        LeadershipChanged?.Invoke(partition, false);
        Assigned?.Invoke(partition, PartitionImage.NoLeader);
        partition.Close();
    }

    private void ExpireProducers()
    {
        foreach (var partition in _partitions.All)
        {
            partition.ExpireProducers();
        }
    }

    private void Open(TopicImage topic, IPartitionLog log)
    {
        var config = _configs.TopicConfig(_image, topic);
        var partition = new Partition(log, TopicConfigMapping.RulesOf(config, topic.IsInternal), _producers, _time, _loggers.CreateLogger("FlyMQ.Partitions"))
        {
            Traffic = _partitions.Traffic.Of(topic.Id, topic.Partitions.Length),
            ProducerFigures = _partitions.ProducerFigures,
            ProducerRoom = _partitions.ProducerRoom,
            Deleted = _partitions.Deleted,
            Mirror = ReplicaAssignments.MirrorMarkOf(topic, log.Id.Partition),
        };
        _tiers?.Configure(partition, topic, config);
        // Only now, because the partition says whether retention applies.
        log.Config = TopicConfigMapping.LogConfigOf(config, topic);
        _throttled.Configure(partition, config);
        _partitions.Add(partition);
        FollowLeader(partition, topic.Partitions[log.Id.Partition]);
    }

    private void FollowLeader(Partition partition, PartitionImage state)
    {
        if (state.Replicas.Length > 1 || partition.IsReplicated)
        {
            Assign(partition, state);
            return;
        }

        partition.Replicas = new ReplicaCounts(state.Isr.Length, state.Replicas.Length);
        var leads = state.Leader == _nodeId;
        var view = partition.View;
        if (leads == view.IsLeader && state.LeaderEpoch == view.LeaderEpoch)
        {
            return;
        }

        if (!leads)
        {
            partition.Resign(state.LeaderEpoch);
        }
        else if (!partition.Lead(state.LeaderEpoch))
        {
            RetryLater(partition.Id.TopicId);
            return;
        }

        LeadershipChanged?.Invoke(partition, leads);
    }

    private void Assign(Partition partition, PartitionImage state)
    {
        var before = partition.View;
        if (!partition.Assign(ReplicaAssignments.Of(_nodeId, state, BalancesLeaders)))
        {
            if (partition.CannotLead)
            {
                _unserved[partition.Id] = true;
            }

            RetryLater(partition.Id.TopicId);
        }

        Assigned?.Invoke(partition, state.Leader == _nodeId ? PartitionImage.NoLeader : state.Leader);
        var after = partition.View;
        if (after.IsLeader != before.IsLeader || (after.IsLeader && after.LeaderEpoch != before.LeaderEpoch))
        {
            LeadershipChanged?.Invoke(partition, after.IsLeader);
        }
    }

    private void Configure(TopicImage? topic, IEnumerable<Partition> partitions)
    {
        var config = _configs.TopicConfig(_image, topic);
        var isInternal = topic?.IsInternal ?? false;
        var rules = TopicConfigMapping.RulesOf(config, isInternal);
        var ofLog = TopicConfigMapping.LogConfigOf(config, topic);
        foreach (var partition in partitions)
        {
            if (topic is not null)
            {
                _tiers?.Configure(partition, topic, config);
                partition.Mirror = ReplicaAssignments.MirrorMarkOf(topic, partition.Id.Partition);
            }

            partition.Rules = rules;
            _throttled.Configure(partition, config);
            partition.Log.Config = ofLog;
        }
    }

    private LogConfig LogConfigOf(TopicImage topic) => TopicConfigMapping.LogConfigOf(_configs.TopicConfig(_image, topic), topic);

    private void Delete(TopicImage topic, long version)
    {
        TopicIdPartition[] ids = [.. Enumerable.Range(0, topic.Partitions.Length).Select(index => new TopicIdPartition(topic.Id, index))];
        foreach (var partition in ids.Select(_partitions.Find).OfType<Partition>())
        {
            Close(partition);
        }

        Leaders.Forget(topic.Id);
        _partitions.Traffic.Forget(topic.Id);
        TopicDeleted?.Invoke(topic);
        // All of them, for some may be created at this moment.
        foreach (var piece in ids.Chunk(PieceLogs))
        {
            Delete(topic.Name, topic.Id, piece, version);
        }
    }

    private void Delete(string topic, Guid topicId, TopicIdPartition[] ids, long version)
    {
        _progress.Begin(topicId);
        Interlocked.Add(ref _leavingPartitions, ids.Length);
        _files.Delete(topic, version, async () =>
        {
            try
            {
                await _logs.DeleteAsync(ids).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                // The next start finds them, and the metadata knows that their topic is deleted.
                _events.CannotDelete(topic, ids[0].Partition, ids[^1].Partition, e.Message);
            }

            Interlocked.Add(ref _leavingPartitions, -ids.Length);
            _progress.End(topicId, failure: null);
        });
    }

    // The first image deletes the logs that have moved away.
    private bool IsKnown(ClusterImage image, IPartitionLog log) =>
        image.PartitionOrNull(log.Id) is { } state && (state.Replicas.Contains(_nodeId) || MovedLogs.HasLeft(log.LatestEpoch, state, _nodeId));

    // Before the image is followed, for a topic of the image may need the name of such a log's folder.
    private async Task LeaveUnknownLogsAsync(ClusterImage image)
    {
        var unknown = _logs.Logs.Where(log => !IsKnown(image, log) && log.Topic != TopicNames.Canary).ToLookup(log => image.Deleted.Contains(log.Id.TopicId));
        foreach (var log in unknown[true].DistinctBy(log => log.Id.TopicId))
        {
            _events.DeletionFinished(log.Topic, log.Id.TopicId);
        }

        // Several topics at once, because each call flushes the folder of all topics.
        foreach (var piece in unknown[true].Select(log => log.Id).Chunk(PieceLogs))
        {
            await _logs.DeleteAsync(piece).ConfigureAwait(false);
        }

        if (!unknown[false].Any())
        {
            return;
        }

        try
        {
            await _logs.SetAsideAsync([.. unknown[false].Select(log => log.Id)]).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            // They stay where they are, and nobody reads or writes them.
            _events.CannotSetAside(unknown[false].Count(), e.Message);
        }
    }
}
