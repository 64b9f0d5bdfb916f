using FlyMQ.Base.Limits;

namespace FlyMQ.Replication.Local;

/// <summary>
/// Creates and deletes the files of topics, in pieces. The pieces of one topic name run in order, so the folders of a deleted topic are gone before a new topic of that
/// name is created. Several topics run at once and take turns after each piece, so a topic with thousands of partitions does not block the others.
/// Changes of the metadata take turns too, because one request may name thousands of topics.
/// </summary>
/// <param name="failed">Called with an exception that a piece did not handle. The files may then differ from what the owner expects.</param>
internal sealed class TopicFiles(Action<Exception> failed) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Queue<Piece>> _pieces = new(StringComparer.Ordinal);
    // Deletions wait for the checkpoint that is under way, and creations do not. In one line all turns could be taken by deletions.
    private readonly Line _creations = new(), _deletions = new();
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _ended;

    private bool IsIdle => _creations.Running + _deletions.Running == 0;

    /// <param name="topic">The topic's name, which its folders have.</param>
    /// <param name="change">The version of the image that has asked for the work.</param>
    /// <param name="piece">The work. It handles expected failures itself.</param>
    public void Create(string topic, long change, Func<Task> piece) => Add(topic, new Piece(_creations, change, piece));

    /// <inheritdoc cref="Create"/>
    public void Delete(string topic, long change, Func<Task> piece) => Add(topic, new Piece(_deletions, change, piece));

    /// <summary>Waits for the running pieces. The others do not run; the next start does their work.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _ended = true;
            if (IsIdle)
            {
                return;
            }
        }

        await _idle.Task.ConfigureAwait(false);
    }

    private void Add(string topic, Piece piece)
    {
        lock (_lock)
        {
            if (_pieces.TryGetValue(topic, out var waiting))
            {
                waiting.Enqueue(piece);
                return;
            }

            _pieces[topic] = new Queue<Piece>([piece]);
            Queue(topic, piece);
        }
    }

    // Under the lock.
    private void Queue(string topic, Piece piece)
    {
        var line = piece.Line;
        line.Topics.Enqueue(piece.Change, topic);
        if (!_ended && line.Running < Line.AtOnce)
        {
            line.Running++;
            _ = Task.Run(() => RunAsync(line));
        }
    }

    private async Task RunAsync(Line line)
    {
        while (Next(line, out var topic) is { } piece)
        {
            try
            {
                await piece().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failed(e);
            }

            GiveWay(topic);
        }
    }

    private Func<Task>? Next(Line line, out string topic)
    {
        lock (_lock)
        {
            if (!_ended && line.Topics.TryDequeue(out topic!))
            {
                return _pieces[topic].Dequeue().Run;
            }

            topic = "";
            line.Running--;
            if (_ended && IsIdle)
            {
                _idle.TrySetResult();
            }

            return null;
        }
    }

    private void GiveWay(string topic)
    {
        lock (_lock)
        {
            if (_pieces[topic].TryPeek(out var next))
            {
                Queue(topic, next);
            }
            else
            {
                _pieces.Remove(topic);
            }
        }
    }

    private readonly record struct Piece(Line Line, long Change, Func<Task> Run);

    /// <summary>Topics whose next piece is of one kind. Under the lock.</summary>
    private sealed class Line
    {
        public const int AtOnce = 8;

        public FairQueue<long, string> Topics { get; } = new();

        public int Running { get; set; }
    }
}
