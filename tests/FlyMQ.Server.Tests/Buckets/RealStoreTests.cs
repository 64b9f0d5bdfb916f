using FlyMQ.Server.Commands;
using FlyMQ.Tests;
using FlyMQ.Tiering;
using FlyMQ.Tiering.S3;

namespace FlyMQ.Server.Tests.Buckets;

[Trait("needs", "processes")]
public sealed class RealStoreTests
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public Task MinIO_over_TLS_keeps_what_a_store_promises() => KeepsPromisesAsync("minio-tls", listed: 3);

    [Theory, Trait("long", "tiering"), InlineData("minio"), InlineData("garage")]
    public Task A_store_keeps_its_promises_with_more_objects_than_a_page(string kind) =>
        KeepsPromisesAsync(kind, listed: 1010);

    [Fact]
    public async Task Config_check_tries_the_bucket_names_the_wrong_key_and_leaves_nothing()
    {
        await using var server = await LocalStore.StartAsync("minio-tls");
        var bucket = OptionsOf(server);

        Assert.Equal("The configuration is good, and the bucket records works.\n", await CheckAsync(bucket));
        await AssertNamesAsync(bucket with { Name = "other" }, "bucket", "there is no such bucket");
        await AssertNamesAsync(bucket with { AccessKeyId = "other" }, "access_key_id", "does not accept");
        await AssertNamesAsync(bucket with { SecretAccessKey = "hunter2" }, "secret_access_key", "key's secret");
        await AssertNamesAsync(bucket with { CertificateFile = null }, "certificate_file", "not trusted");
        var withoutTls = new UriBuilder(bucket.Endpoint!) { Scheme = "http" }.Uri;
        await AssertNamesAsync(bucket with { Endpoint = withoutTls }, "endpoint", "Writing s3://records/flymq/checks/");

        using var store = new S3Store(bucket, TimeProvider.System);
        Assert.Empty((await store.ListAsync("", after: null, Ending)).Objects);
    }

    private static BucketOptions OptionsOf(LocalStore server) =>
        new()
        {
            Name = LocalStore.Bucket,
            Endpoint = server.Endpoint,
            Region = server.Region,
            AccessKeyId = LocalStore.KeyId,
            SecretAccessKey = LocalStore.Secret,
            CertificateFile = server.CertificateFile,
        };

    private static async Task AssertNamesAsync(BucketOptions bucket, string key, string reason)
    {
        var told = await CheckAsync(bucket);
        Assert.StartsWith($"flymq: 1 problem in the configuration:\n  tiering.s3.{key} = ", told);
        Assert.Contains(reason, told);
        Assert.DoesNotContain(bucket.SecretAccessKey!, told);
    }

    private static async Task<string> CheckAsync(BucketOptions bucket)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var variables = new Dictionary<string, string>
        {
            ["FLYMQ_TIERING_S3_BUCKET"] = bucket.Name!,
            ["FLYMQ_TIERING_S3_ENDPOINT"] = bucket.Endpoint!.ToString(),
            ["FLYMQ_TIERING_S3_ACCESS_KEY_ID"] = bucket.AccessKeyId!,
            ["FLYMQ_TIERING_S3_SECRET_ACCESS_KEY"] = bucket.SecretAccessKey!,
            ["FLYMQ_TIERING_S3_CERTIFICATE_FILE"] = bucket.CertificateFile ?? "",
        };
        await CommandLine.RunAsync(["config", "check"], new CommandOutput(output, output, variables), (_, _) =>
            throw new InvalidOperationException("The broker must not run.")
        );
        return string.Join(
            '\n',
            output.ToString().Split('\n').Where(line => !line.StartsWith("warning: ", StringComparison.Ordinal))
        );
    }

    private static async Task KeepsPromisesAsync(string kind, int listed)
    {
        await using var server = await LocalStore.StartAsync(kind);
        using var store = new S3Store(OptionsOf(server), TimeProvider.System);
        var content = new byte[(3 << 20) + 17];
        new Random(1).NextBytes(content);

        await store.PutAsync("a/b.data", content.AsMemory(5), Ending);
        await store.CopyAsync("a/b.data", "a/copy", Ending);
        await store.DeleteAsync("a/b.data", Ending);
        await store.DeleteAsync("a/b.data", Ending);

        Assert.Equal(content[5..], await ReadAsync("a/copy", 0, 4 << 20));
        Assert.Equal(content[1005..1105], await ReadAsync("a/copy", 1000, 100));
        Assert.Equal(content[^1..], await ReadAsync("a/copy", content.Length - 6, 100));
        Assert.Empty(await ReadAsync("a/copy", content.Length - 5, 100));
        Assert.Equal(ObjectFault.Missing, await FaultOfAsync(() => ReadAsync("a/b.data", 0, 1)));
        Assert.Equal(ObjectFault.Missing, await FaultOfAsync(() => store.CopyAsync("a/b.data", "a/c", Ending)));
        using (var elsewhere = new S3Store(OptionsOf(server) with { Name = "other" }, TimeProvider.System))
        {
            Assert.Equal(
                ObjectFault.Refused,
                await FaultOfAsync(() => elsewhere.GetAsync("a/copy", 0, new byte[1], Ending))
            );
        }

        var keys = Enumerable.Range(0, listed).Select(i => (Key: $"many/{i % 7}/{i}", Bytes: (long)i)).ToList();
        await Parallel.ForEachAsync(keys, Ending, async (one, ending) =>
            await store.PutAsync(one.Key, new byte[one.Bytes], ending)
        );
        List<StoredObject> found = [];
        for (var hasMore = true; hasMore; )
        {
            var page = await store.ListAsync("many/", found.LastOrDefault().Key, Ending);
            found.AddRange(page.Objects);
            hasMore = page.HasMore;
        }

        Assert.Equal(keys.OrderBy(one => one.Key, StringComparer.Ordinal), found.Select(one => (one.Key, one.Bytes)));
        Assert.Empty(await ReadAsync("many/0/0", 0, 10));
        Assert.Null(await BucketCheck.ProblemOfAsync(store, "", TimeProvider.System, Ending));

        async Task<byte[]> ReadAsync(string key, long position, int bytes)
        {
            var buffer = new byte[bytes];
            return buffer[..await store.GetAsync(key, position, buffer, Ending)];
        }
    }

    private static async Task<ObjectFault> FaultOfAsync(Func<Task> call) =>
        (await Assert.ThrowsAsync<ObjectStoreException>(call)).Fault;
}
