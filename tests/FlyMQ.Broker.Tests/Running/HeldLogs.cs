using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Broker.Tests.Running;

/// <summary>A log store that creates the logs of some topics only when the test lets it, or not at all.</summary>
internal sealed class HeldLogs(LogStore logs) : ILogStore
{
    private readonly ConcurrentDictionary<TopicIdPartition, MemoryLog> _unreadable = new();
    private int _roomWaits;
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _released = new(StringComparer.Ordinal);

    /// <summary>The logs of topics with this beginning wait for <see cref="Release"/>.</summary>
    public string Held { get; init; } = "held";

    /// <summary>The deletion of topics with this beginning waits until this name is released.</summary>
    public string Lasting { get; init; } = "lasting";

    /// <summary>The logs of topics with this beginning, except those of partition 0, find a full disk as long as <see cref="IsFullForThem"/>.</summary>
    public string Unlucky { get; init; } = "unlucky";

    public bool IsFullForThem { get; set; } = true;

    /// <summary>The logs of topics with this beginning find a full disk. All but the first piece find it when they are released.</summary>
    public string Stuck { get; init; } = "stuck";

    /// <summary>The first partitions of the pieces of <see cref="Stuck"/> topics, in the order of the attempts.</summary>
    public ConcurrentQueue<int> Attempts { get; } = [];

    /// <summary>The logs of topics with this beginning are in memory. There is no file handle to read their producers with, until the test takes away their failure.</summary>
    public string Unreadable { get; init; } = "unreadable";

    public IEnumerable<MemoryLog> UnreadableLogs => _unreadable.Values;

    public IReadOnlyCollection<IPartitionLog> Logs => logs.Logs;

    /// <summary>The disk has no room for what is in the tails.</summary>
    public bool DiskLacksRoom { get; set; }

    /// <summary>The disk has only its reserve left.</summary>
    public bool DiskIsFull { get; set; }

    public bool IsFull => DiskIsFull || logs.IsFull;

    public bool IsReserveLow => logs.IsReserveLow;

    public bool IsReserveAtRisk => logs.IsReserveAtRisk;

    public string? Failure => logs.Failure;

    public bool TailsAreFull => Room is { Task.IsCompleted: false } || logs.TailsAreFull;

    /// <summary>The tails are full until it completes. The first that wait for room do not see that yet.</summary>
    public TaskCompletionSource? Room { get; set; }

    /// <summary>The calls of <see cref="WaitForRoomAsync"/> since <see cref="Room"/> was first set.</summary>
    public int RoomWaits => Volatile.Read(ref _roomWaits);

    public Func<long, TimeSpan>? Pause { get; init; }

    public bool LacksRoom => DiskLacksRoom || logs.LacksRoom;

    public void SettleSoon() => logs.SettleSoon();

    public void Release(string topic) => Released(topic).TrySetResult();

    /// <summary>The topic's next logs wait again.</summary>
    public void Hold(string topic) => _released.TryRemove(topic, out _);

    public IPartitionLog? Find(TopicIdPartition id) => _unreadable.GetValueOrDefault(id) ?? logs.Find(id);

    public ValueTask<IPartitionLog> CreateAsync(TopicIdPartition id, string topic, LogConfig config) => logs.CreateAsync(id, topic, config);

    public async ValueTask<IReadOnlyList<IPartitionLog>> CreateAsync(string topic, IReadOnlyList<TopicIdPartition> ids, LogConfig config)
    {
        if (topic.StartsWith(Unlucky, StringComparison.Ordinal) && IsFullForThem)
        {
            await logs.CreateAsync(topic, [.. ids.Where(id => id.Partition == 0)], config);
            throw new StorageFullException("No room in this test.");
        }

        if (topic.StartsWith(Stuck, StringComparison.Ordinal))
        {
            Attempts.Enqueue(ids[0].Partition);
            await (ids[0].Partition == 0 ? Task.CompletedTask : Released(topic).Task);
            throw new StorageFullException("No room in this test.");
        }

        if (topic.StartsWith(Unreadable, StringComparison.Ordinal))
        {
            return [.. ids.Select(id => _unreadable[id] = new MemoryLog { Id = id, Topic = topic, Failure = new TooManyOpenFilesException("No handle in this test.") })];
        }

        if (topic.StartsWith(Held, StringComparison.Ordinal))
        {
            // A test that failed releases nothing, and the broker's end waits for this.
            await Released(topic).Task.WaitAsync(TimeSpan.FromSeconds(15));
        }

        return await logs.CreateAsync(topic, ids, config);
    }

    public async ValueTask DeleteAsync(IReadOnlyCollection<TopicIdPartition> ids)
    {
        if (logs.Find(ids.First())?.Topic.StartsWith(Lasting, StringComparison.Ordinal) ?? false)
        {
            await Released(Lasting).Task.WaitAsync(TimeSpan.FromSeconds(15));
        }

        await logs.DeleteAsync(ids);
    }

    public ValueTask SetAsideAsync(IReadOnlyCollection<TopicIdPartition> ids) => logs.SetAsideAsync(ids);

    public string? RefusalOf(int newLogs) => logs.RefusalOf(newLogs);

    public ValueTask WaitForRoomAsync(CancellationToken cancellation)
        => Room is null || Interlocked.Increment(ref _roomWaits) == 1 ? logs.WaitForRoomAsync(cancellation) : new ValueTask(Room.Task.WaitAsync(cancellation));

    public TimeSpan PauseBefore(long bytes) => Pause?.Invoke(bytes) ?? logs.PauseBefore(bytes);

    public ValueTask CloseCleanlyAsync(CancellationToken cancellation) => logs.CloseCleanlyAsync(cancellation);

    // The broker of the test ends the store itself.
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private TaskCompletionSource Released(string topic) => _released.GetOrAdd(topic, _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
}
