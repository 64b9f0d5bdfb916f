namespace FlyMQ.Replication.Local;

/// <summary>
/// How far this node is with what the image says: the version it follows, and the topics whose files are being worked on. Requests wait here. Safe to call from
/// any thread.
/// </summary>
internal sealed class LocalProgress : IDisposable
{
    private readonly Lock _lock = new();
    private readonly List<(long Version, TaskCompletionSource Reached)> _waiting = [];
    private readonly Dictionary<Guid, TopicWork> _topics = [];
    private long _version = -1;
    private bool _ended;

    /// <summary>Everything up to this version is done, or begun with <see cref="Begin"/>.</summary>
    public void Reached(long version)
    {
        lock (_lock)
        {
            _version = version;
            for (var i = _waiting.Count - 1; i >= 0; i--)
            {
                if (_waiting[i].Version <= version)
                {
                    _waiting[i].Reached.TrySetResult();
                    _waiting.RemoveAt(i);
                }
            }
        }
    }

    /// <summary>One more piece of work on a topic's files.</summary>
    public void Begin(Guid topicId)
    {
        lock (_lock)
        {
            if (!_topics.TryGetValue(topicId, out var topic) || topic.Pieces == 0)
            {
                _topics[topicId] = topic = new TopicWork();
            }

            topic.Pieces++;
        }
    }

    /// <summary>A piece of work has ended. Its failure is remembered until the next piece begins.</summary>
    public void End(Guid topicId, string? failure)
    {
        lock (_lock)
        {
            var topic = _topics[topicId];
            topic.Failure ??= failure;
            if (--topic.Pieces > 0)
            {
                return;
            }

            if (topic.Failure is null)
            {
                _topics.Remove(topicId);
            }

            topic.Done.TrySetResult(topic.Failure);
        }
    }

    public async ValueTask WaitForAsync(long version, CancellationToken cancellation)
    {
        TaskCompletionSource reached;
        lock (_lock)
        {
            if (_version >= version)
            {
                return;
            }

            if (_ended)
            {
                throw new OperationCanceledException("The broker stops.");
            }

            reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((version, reached));
        }

        await reached.Task.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <returns>Why a piece of the work on the topic's files failed; null when none did.</returns>
    public async ValueTask<string?> WaitForTopicAsync(Guid topicId, CancellationToken cancellation)
    {
        TopicWork? topic;
        lock (_lock)
        {
            topic = _topics.GetValueOrDefault(topicId);
        }

        return topic is null ? null : await topic.Done.Task.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns when no work on files that had begun before the call is left.</summary>
    public Task WaitForAllAsync(CancellationToken cancellation)
    {
        lock (_lock)
        {
            return Task.WhenAll(_topics.Values.Select(t => t.Done.Task)).WaitAsync(cancellation);
        }
    }

    /// <summary>The work has ended. Requests that still wait for it are cancelled.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _ended = true;
            foreach (var (_, reached) in _waiting)
            {
                reached.TrySetCanceled();
            }

            foreach (var topic in _topics.Values)
            {
                topic.Done.TrySetCanceled();
            }

            _waiting.Clear();
        }
    }

    private sealed class TopicWork
    {
        public int Pieces { get; set; }

        public string? Failure { get; set; }

        public TaskCompletionSource<string?> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
