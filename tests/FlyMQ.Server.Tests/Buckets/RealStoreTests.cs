using Azure.Storage;
using Azure.Storage.Sas;
using FlyMQ.Hosting.Buckets;
using FlyMQ.Hosting.Options;
using FlyMQ.Server.Commands;
using FlyMQ.Server.Tests.Options;
using FlyMQ.TestKit.Stores;
using FlyMQ.Tiering;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>The contract of <see cref="IObjectStore"/>, which every kind of store has to keep.</summary>
[Trait("needs", "processes")]
public sealed class RealStoreTests
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, InlineData("minio-tls"), InlineData("folder")]
    public Task A_store_keeps_its_promises(string kind) => KeepsPromisesAsync(kind, listed: 3);

    [Theory, Trait("long", "tiering"), InlineData("minio"), InlineData("garage"), InlineData("azurite")]
    public Task A_store_keeps_its_promises_with_more_objects_than_a_page(string kind) =>
        KeepsPromisesAsync(kind, listed: 1010);

    [Fact]
    public async Task Config_check_tries_the_bucket_names_the_wrong_key_and_leaves_nothing()
    {
        await using var server = await LocalStore.StartAsync("minio-tls");
        const string Good = "The configuration is good, and the bucket records works.\n";

        Assert.Equal(Good, await ConfigCheck.OfAsync(server.Settings));
        Assert.Equal(
            Good,
            await ConfigCheck.OfAsync(server.Settings, ("tiering.s3.bucket", ""), ("tiering.url", server.Url))
        );
        await AssertNamesAsync("bucket", "other", "there is no such bucket");
        await AssertNamesAsync("access_key_id", "other", "does not accept");
        await AssertNamesAsync("secret_access_key", "hunter2", "key's secret");
        await AssertNamesAsync("certificate_file", "", "not trusted");
        await AssertNamesAsync("endpoint", $"http://{server.Endpoint.Authority}", "Writing s3://records/flymq/checks/");

        using var store = Stores.Open(OptionsOf(server), TimeProvider.System);
        Assert.Empty((await store.ListAsync("", after: null, Ending)).Objects);

        async Task AssertNamesAsync(string key, string value, string reason) =>
            ConfigCheck.Names(
                await ConfigCheck.OfAsync(server.Settings, ($"tiering.s3.{key}", value)),
                $"tiering.s3.{key}",
                reason
            );
    }

    [Fact, Trait("long", "tiering")]
    public async Task Config_check_tries_a_container_with_a_key_or_a_signature()
    {
        await using var server = await LocalStore.StartAsync("azurite");
        const string Good = "The configuration is good, and the bucket records works.\n";
        const BlobContainerSasPermissions Reading = BlobContainerSasPermissions.Read | BlobContainerSasPermissions.List;

        Assert.Equal(Good, await ConfigCheck.OfAsync(server.Settings));
        Assert.Equal(
            Good,
            await WithSignatureAsync(Reading | BlobContainerSasPermissions.Write | BlobContainerSasPermissions.Delete)
        );
        ConfigCheck.Names(await WithSignatureAsync(Reading), "tiering.azure.sas_token", "lack the right");
        await AssertNamesAsync("tiering.url", "azure://other", "there is no such bucket");
        await AssertNamesAsync("tiering.azure.account_key", "hunter22", "credentials");
        await AssertNamesAsync(
            "tiering.azure.endpoint",
            $"https://{server.Endpoint.Authority}/flymq",
            "Writing azure://records/flymq/checks/"
        );

        using var store = Stores.Open(OptionsOf(server), TimeProvider.System);
        Assert.Empty((await store.ListAsync("", after: null, Ending)).Objects);

        async Task AssertNamesAsync(string key, string value, string reason) =>
            ConfigCheck.Names(await ConfigCheck.OfAsync(server.Settings, (key, value)), key, reason);

        async Task<string> WithSignatureAsync(BlobContainerSasPermissions rights)
        {
            var token = new BlobSasBuilder(rights, DateTimeOffset.UtcNow.AddHours(1))
            {
                BlobContainerName = LocalStore.Bucket,
            }.ToSasQueryParameters(new StorageSharedKeyCredential(LocalStore.Account, LocalStore.Secret));
            var told = await ConfigCheck.OfAsync(
                server.Settings,
                ("tiering.azure.account_key", ""),
                ("tiering.azure.sas_token", $"?{token}")
            );
            Assert.DoesNotContain("sig=", told);
            return told;
        }
    }

    [Fact, Trait("long", "tiering")]
    public async Task A_bucket_with_Object_Lock_works_and_config_check_names_its_versioning()
    {
        await using var server = await LocalStore.StartAsync("minio-locked");

        var told = await ConfigCheck.OfAsync(server.Settings);

        Assert.StartsWith("warning: The bucket records has versioning", told);
        Assert.EndsWith("the bucket records works.\n", told);
    }

    internal static BrokerOptions OptionsOf(LocalStore server) =>
        Loading.Accepted(null, [.. server.Settings.Select(setting => (setting.Key, setting.Value))]);

    private static async Task KeepsPromisesAsync(string kind, int listed)
    {
        await using var server = await LocalStore.StartAsync(kind);
        var options = OptionsOf(server);
        using var store = Stores.Open(options, TimeProvider.System);
        var content = new byte[(3 << 20) + 17];
        new Random(1).NextBytes(content);

        await store.PutAsync("a/b.data", content.AsMemory(5), Ending);
        await store.PutAsync("a/b.data", content.AsMemory(5), Ending);
        await store.CopyAsync("a/b.data", "a/copy", Ending);
        await store.DeleteAsync("a/b.data", Ending);
        await store.DeleteAsync("a/b.data", Ending);
        await store.DeleteAsync("never/written", Ending);

        Assert.Equal(content[5..], await ReadAsync("a/copy", 0, 4 << 20));
        Assert.Equal(content[1005..1105], await ReadAsync("a/copy", 1000, 100));
        Assert.Equal(content[^1..], await ReadAsync("a/copy", content.Length - 6, 100));
        Assert.Empty(await ReadAsync("a/copy", content.Length - 5, 100));
        Assert.Equal(ObjectFault.Missing, await FaultOfAsync(() => ReadAsync("a/b.data", 0, 1)));
        Assert.Equal(ObjectFault.Missing, await FaultOfAsync(() => ReadAsync("never/written", 0, 1)));
        Assert.Equal(ObjectFault.Missing, await FaultOfAsync(() => store.CopyAsync("a/b.data", "a/c", Ending)));
        Assert.Equal(["a/copy"], (await ListAsync("a/", after: null)).Select(one => one.Key));
        var other = options with { Bucket = options.Bucket with { Name = $"{options.Bucket.Name}2" } };
        using (var elsewhere = Stores.Open(other, TimeProvider.System))
        {
            Assert.Equal(
                ObjectFault.Refused,
                await FaultOfAsync(() => elsewhere.GetAsync("a/copy", 0, new byte[1], Ending))
            );
            Assert.Equal(ObjectFault.Refused, await FaultOfAsync(() => elsewhere.ListAsync("a/", null, Ending)));
            Assert.Equal(ObjectFault.Refused, await FaultOfAsync(() => elsewhere.PutAsync("a/b", new byte[1], Ending)));
        }

        // The slash has its place between the dot and the digits.
        string[] odd = ["many/1-a", "many/1.a", "many/10/a", "many/A", "many/_", "many/a"];
        var keys = Enumerable.Range(0, listed).Select(i => (Key: $"many/{i % 7}/{i}", Bytes: (long)i)).ToList();
        keys =
        [
            .. keys.Concat(odd.Select(key => (Key: key, Bytes: 1L))).OrderBy(one => one.Key, StringComparer.Ordinal),
        ];
        await Parallel.ForEachAsync(keys, Ending, async (one, ending) =>
            await store.PutAsync(one.Key, new byte[one.Bytes], ending)
        );
        (string, string?)[] listings =
        [
            ("many/", null),
            ("many/1", null),
            ("many/", "many/1/1"),
            ("many/", "many/10"),
            ("many/", "many/a"),
            ("none/", null),
        ];
        foreach (var (prefix, after) in listings)
        {
            Assert.Equal(
                keys.Where(one =>
                    one.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(one.Key, after) > 0
                ),
                (await ListAsync(prefix, after)).Select(one => (one.Key, one.Bytes))
            );
        }

        Assert.Empty(await ReadAsync("many/0/0", 0, 10));
        Assert.Null(await BucketCheck.ProblemOfAsync(store, "", TimeProvider.System, Ending));
        Assert.False(store.KeepsVersions);

        async Task<byte[]> ReadAsync(string key, long position, int bytes)
        {
            var buffer = new byte[bytes];
            return buffer[..await store.GetAsync(key, position, buffer, Ending)];
        }

        async Task<List<StoredObject>> ListAsync(string prefix, string? after)
        {
            List<StoredObject> found = [];
            for (var hasMore = true; hasMore; after = found.LastOrDefault().Key)
            {
                var page = await store.ListAsync(prefix, after, Ending);
                found.AddRange(page.Objects);
                hasMore = page.HasMore;
            }

            return found;
        }
    }

    private static async Task<ObjectFault> FaultOfAsync(Func<Task> call) =>
        (await Assert.ThrowsAsync<ObjectStoreException>(call)).Fault;
}
