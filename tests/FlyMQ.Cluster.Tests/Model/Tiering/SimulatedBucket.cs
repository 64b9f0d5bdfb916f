using FlyMQ.Tiering;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>A bucket that is slow, fails and loses answers. A call that has failed may take effect seconds later.</summary>
internal sealed class SimulatedBucket(World world)
{
    private const int KeysOfPage = 7;

    private readonly int _thread = Environment.CurrentManagedThreadId;

    /// <summary>Tells of a key that was written or deleted.</summary>
    public event Action<string>? Changed;

    public SortedDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>When each key was written, in the world's time.</summary>
    public Dictionary<string, long> WrittenAtMs { get; } = [];

    /// <summary>The bytes of the objects that the bucket has lost. Only the checks see them.</summary>
    public Dictionary<string, byte[]> Lost { get; } = [];

    /// <summary>The share of calls that fail. Half of them take effect all the same.</summary>
    public double FailedShare { get; set; }

    /// <summary>The usual time that each way of a call takes at most.</summary>
    public int UsualMs { get; set; } = 5;

    /// <summary>The share of the ways that take seconds.</summary>
    public double SlowShare { get; set; }

    /// <summary>Says which calls fail for sure, by node, verb and key.</summary>
    public Func<int, string, string, bool>? Refuses { get; set; }

    /// <summary>Says which calls wait on their way, as <see cref="Refuses"/> does.</summary>
    public Func<int, string, string, bool>? Holds { get; set; }

    /// <summary>The calls that have taken effect.</summary>
    public List<(int Node, string Verb, string Key)> Calls { get; } = [];

    public IObjectStore ClientOf(Actor process) => new Client(this, process);

    public void Lose(string key)
    {
        if (Objects.Remove(key, out var bytes))
        {
            Lost[key] = bytes;
        }
    }

    public void Mend() => (FailedShare, SlowShare, Refuses, Holds) = (0, 0, null, null);

    private int Delay() => world.Chance(SlowShare) ? world.Random.Next(3000) : world.Random.Next(UsualMs + 1);

    private Task<T> Call<T>(Actor process, string verb, string key, Func<T> effect)
    {
        Assert.True(Environment.CurrentManagedThreadId == _thread, "Work has left the seed's thread.");
        var answer = new TaskCompletionSource<T>();
        var isRefused = Refuses?.Invoke(process.Machine, verb, key) == true;
        if (isRefused || world.Chance(FailedShare))
        {
            world.Count(Happening.BucketFailure);
            process.After(Delay(), () =>
                answer.SetException(new ObjectStoreException(ObjectFault.Unreachable, $"{verb} {key} fails."))
            );
            if (isRefused || world.Chance(0.5))
            {
                return answer.Task;
            }

            world.After(world.Random.Next(world.Any(10, 3000)), () => Arrive(new TaskCompletionSource<T>()));
            return answer.Task;
        }

        world.After(Delay(), () => Arrive(answer));
        return answer.Task;

        void Arrive(TaskCompletionSource<T> caller)
        {
            if (Holds?.Invoke(process.Machine, verb, key) == true)
            {
                world.After(50, () => Arrive(caller));
                return;
            }

            world.Details?.Tell($"Node {process.Machine}: {verb} {key}");
            Calls.Add((process.Machine, verb, key));
            try
            {
                var result = effect();
                process.After(Delay(), () => caller.SetResult(result));
            }
            catch (ObjectStoreException e)
            {
                process.After(Delay(), () => caller.SetException(e));
            }
        }
    }

    private bool Put(string key, byte[] bytes)
    {
        Assert.True(!Objects.TryGetValue(key, out var known) || known.SequenceEqual(bytes), $"Overwritten: {key}.");
        Objects[key] = bytes;
        WrittenAtMs[key] = world.NowMs;
        Changed?.Invoke(key);
        return true;
    }

    private bool Delete(string key)
    {
        if (Objects.Remove(key))
        {
            world.Count(Happening.ObjectSwept);
            Changed?.Invoke(key);
        }

        return true;
    }

    private byte[] Find(string key) =>
        Objects.GetValueOrDefault(key) ?? throw new ObjectStoreException(ObjectFault.Missing, $"{key} is missing.");

    private ObjectPage List(string prefix, string? after)
    {
        List<StoredObject> found =
        [
            .. Objects
                .Where(each =>
                    each.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(each.Key, after) > 0
                )
                .Take(KeysOfPage + 1)
                .Select(each => new StoredObject(
                    each.Key,
                    each.Value.Length,
                    DateTimeOffset.FromUnixTimeMilliseconds(World.StartUnixMs + WrittenAtMs.GetValueOrDefault(each.Key))
                )),
        ];
        return new ObjectPage([.. found.Take(KeysOfPage)], found.Count > KeysOfPage);
    }

    private sealed class Client(SimulatedBucket bucket, Actor process) : IObjectStore
    {
        public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation)
        {
            var bytes = content.ToArray();
            return bucket.Call(process, "PUT", key, () => bucket.Put(key, bytes));
        }

        public async Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
        {
            var bytes = await bucket.Call(process, "GET", key, () => bucket.Find(key));
            var rest = bytes.AsMemory((int)Math.Min(position, bytes.Length));
            var count = Math.Min(rest.Length, buffer.Length);
            rest[..count].CopyTo(buffer);
            return count;
        }

        public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
            bucket.Call(process, "LIST", prefix, () => bucket.List(prefix, after));

        public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
            bucket.Call(process, "COPY", key, () => bucket.Put(key, bucket.Find(sourceKey)));

        public Task DeleteAsync(string key, CancellationToken cancellation) =>
            bucket.Call(process, "DELETE", key, () => bucket.Delete(key));

        public void Dispose() { }
    }
}
