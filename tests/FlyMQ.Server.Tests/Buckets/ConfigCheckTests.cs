using FlyMQ.Hosting.Buckets;
using FlyMQ.TestKit.Stores;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Server.Tests.Buckets;

public sealed class ConfigCheckTests
{
    private static readonly FakeTimeProvider Time = new();

    [Fact]
    public async Task It_names_a_place_that_lacks_the_objects_of_the_data_folders_cluster()
    {
        await using var place = await LocalStore.StartAsync("folder");
        var store = new WatchedStore();
        await using var node = await new TieredNode(store).StartAsync();
        var folder = ("data_dir", node.Options.DataDir);
        Assert.EndsWith("works.\n", await ConfigCheck.OfAsync(place.Settings, folder));
        await node.Client.CreateAsync("orders", 1, TieredNode.Tiered);
        await node.WriteAsync("orders", "a", "b");
        await node.UntilSavedAsync("orders", 2);
        var cluster = node.Image.ClusterIdText;
        await node.EndAsync();
        var log = Path.Combine(node.Options.Metadata.Folder, "raft.log");
        var before = File.ReadAllBytes(log);

        var told = await ConfigCheck.OfAsync(place.Settings, folder);

        ConfigCheck.Names(told, "tiering.url", $"has its objects elsewhere: {place.Url}/{cluster}/ has neither");
        Assert.Equal(before, File.ReadAllBytes(log));
        // A move to another kind of store, without the catalogs.
        foreach (var key in store.KeysWith("/topics/"))
        {
            var path = new Uri($"{place.Url}/{key["flymq/".Length..]}").LocalPath;
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, store.Objects[key]);
        }

        Assert.StartsWith("The configuration is good", await ConfigCheck.OfAsync(place.Settings, folder));
    }

    [Fact]
    public async Task It_names_a_store_that_answers_403_for_a_missing_key()
    {
        using var store = new Secretive(new MemoryStore());

        var problem = await BucketCheck.ProblemOfAsync(store, "flymq", Time, TestContext.Current.CancellationToken);

        Assert.Equal(StoreCause.Right, problem?.Cause);
        Assert.Contains("answers 403 for a key that does not exist", problem!.Message);
    }

    /// <summary>As AWS is to a key that may list only under a condition. Its objects have the clock's time.</summary>
    private sealed class Secretive(MemoryStore store) : IObjectStore
    {
        public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
            store.Objects.ContainsKey(key)
                ? store.GetAsync(key, position, buffer, cancellation)
                : throw new ObjectStoreException(StoreCause.Right, "403 AccessDenied");

        public async Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation)
        {
            var page = await store.ListAsync(prefix, after, cancellation);
            return page with { Objects = [.. page.Objects.Select(each => each with { WrittenAt = Time.GetUtcNow() })] };
        }

        public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            store.PutAsync(key, content, cancellation);

        public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
            store.CopyAsync(sourceKey, key, cancellation);

        public Task DeleteAsync(string key, CancellationToken cancellation) => store.DeleteAsync(key, cancellation);

        public void Dispose() => store.Dispose();
    }
}
