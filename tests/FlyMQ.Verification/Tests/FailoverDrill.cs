using Confluent.Kafka;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Mirrors;
using FlyMQ.Verification.Mirrors.Shop;
using static FlyMQ.Verification.Mirrors.Shop.ShopApplications;

namespace FlyMQ.Verification.Tests;

/// <summary>
/// The manual's way to a second site and back, on two clusters of three processes. The applications get nothing but a new
/// address. They may repeat work, and must skip, misread and be refused nothing.
/// </summary>
[Collection(FaultScene.Collection)]
[Trait("needs", "processes")]
[Trait("long", "mirrors")]
public sealed class FailoverDrill : IAsyncDisposable
{
    private static readonly string[] Topics = [OrdersTopic, Clicks, Prices, Debits, Credits, Jobs];

    private readonly int _seed = Random.Shared.Next(1_000_000);
    private readonly TestCertificates _certificates = new();
    private readonly ShopWork _work = new();
    private readonly MirrorSite _first,
        _second;

    public FailoverDrill() => (_first, _second) = (new(new Random(_seed)), new(new Random(_seed + 1)));

    [Fact]
    public async Task A_shop_goes_on_at_the_second_site_after_a_disaster_and_then_comes_back()
    {
        Say($"seed {_seed}, {_first.Cluster.Folder}, {_second.Cluster.Folder}");
        Librdkafka.EnsureLoaded();
        var (toFirst, toSecond) = (Prepare(_first), Prepare(_second));
        await Task.WhenAll(_first.HealAsync(), _second.HealAsync());
        await OpenShopAsync(_first);

        await using (var shop = Start(_first, "first"))
        {
            await UntilAsync(shop, "clicks that only the bucket has", () => Task.FromResult(IsTiered(_first)));
            await _second.RunAsync(1, $"mirror create standby --properties {toFirst} --acls --users");
            await UntilFollowedAsync(shop, _second, "first");

            // The partitions fall behind unevenly, and the site dies node by node.
            await _second.RunAsync(1, "mirror update standby --throttle 8KiB");
            await Task.Delay(TimeSpan.FromSeconds(4));
            await shop.CheckAsync();
            shop.ExpectDisaster();
            foreach (var node in ClusterUnderTest.Ids)
            {
                await _first.Cluster[node].KillAsync();
                await Task.Delay(200);
            }
        }

        Say(await _second.RunAsync(2, "mirror promote standby --force --yes"));
        var copiedVersions = await VersionsAsync(_second);
        await using (var shop = Start(_second, "second"))
        {
            await UntilWorkedAsync(shop, "second");
            await FinishAsync(shop, _second);
        }

        Assert.Equal([1, 1, 1], new[] { OrdersTopic, Clicks, Jobs }.Select(topic => _work.TimesOf(topic, "first 0")));
        await FailBackAsync(toSecond, copiedVersions);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var cluster in new[] { _first.Cluster, _second.Cluster })
        {
            await cluster.EndAsync(keep: false);
            if (TestContext.Current.TestState?.Result != TestResult.Failed)
            {
                Directory.Delete(cluster.Folder, recursive: true);
            }
        }

        _certificates.Dispose();
    }

    private static void Say(string text) => TestContext.Current.TestOutputHelper!.WriteLine(text);

    private static Task UntilAsync(ShopApplications shop, string what, Func<Task<bool>> condition) =>
        MirrorSite.UntilAsync(what, async () =>
        {
            await shop.CheckAsync();
            return await condition();
        });

    private static List<Seen> Read(MirrorSite site, string topic) =>
        MirroredApplication.Read(site.Bootstrap, topic, IsolationLevel.ReadCommitted, topic == Prices ? 1 : 3);

    private static async Task<List<(int, long)>> DeadJobsAsync(MirrorSite site) =>
        [
            .. ((await site.GetAsync(1, $"groups/{Jobs}/dead?limit=1000"))?["items"]!.AsArray() ?? [])
                .Select(job => ((int)job!["partition"]!, (long)job["offset"]!))
                .Order(),
        ];

    private static async Task<int> VersionsAsync(MirrorSite site)
    {
        int? versions = null;
        await MirrorSite.UntilAsync("the schemas", async () =>
            (versions = (int?)(await site.GetAsync(1, $"subjects/{OrdersTopic}-value"))?["versions"]) is not null
        );
        return versions!.Value;
    }

    private static bool IsTiered(MirrorSite site) =>
        ClusterUnderTest.Ids.All(node =>
            Directory.GetFiles(Path.Combine(site.Cluster.DataOf(node), "topics", $"{Clicks}-0"), "*.log")
                is [_, ..] files
            && !files.Any(file => Path.GetFileName(file) == $"{0:D20}.log")
        );

    private static async Task OpenShopAsync(MirrorSite site)
    {
        const string Often = "--config segment.ms=1000";
        await site.RunAsync(1, $"users set {ShopAddress.User}", input: ShopAddress.Password);
        string[] commands =
        [
            .. new[] { OrdersTopic, Debits, Credits }.Select(topic => $"topics create {topic} --partitions 3"),
            $"topics create {Clicks} --partitions 3 {Often} --config remote.storage.enable=true --config local.retention.ms=1000",
            $"topics create {Prices} --partitions 1 {Often} --config cleanup.policy=compact --config min.cleanable.dirty.ratio=0.01",
            $"queues create {Jobs} --partitions 3",
            $"acls add --principal {ShopAddress.User} --producer --topic shop. --transactional-id shop. --prefixed",
            $"acls add --principal {ShopAddress.User} --consumer --topic shop. --group shop. --prefixed",
        ];
        foreach (var command in commands)
        {
            await site.RunAsync(1, command);
        }
    }

    /// <returns>The file of settings with which the other site's mirror logs in.</returns>
    private string Prepare(MirrorSite site)
    {
        var settings = site.Cluster.Settings;
        // The test itself reads on the listener without a login.
        (settings["authorization.enabled"], settings["authorization.super_users"]) = (
            "true",
            "User:admin;User:ANONYMOUS"
        );
        var bucket = Directory.CreateDirectory(Path.Combine(site.Cluster.Folder, "bucket")).FullName;
        File.WriteAllText(Path.Combine(bucket, "flymq-bucket"), "");
        settings["tiering.url"] = $"file://{bucket}";
        settings["tiering.catalog_interval_ms"] = "1000";
        foreach (var node in ClusterUnderTest.Ids)
        {
            site.Cluster[node].RegistryPort = FreePorts.Take(1);
        }

        return site.Guard(_certificates);
    }

    private ShopApplications Start(MirrorSite site, string run)
    {
        var address = new ShopAddress(
            string.Join(',', ClusterUnderTest.Ids.Select(node => $"127.0.0.1:{site.Cluster[node].GuardedPort}")),
            string.Join(
                ',',
                ClusterUnderTest.Ids.Select(node => $"http://127.0.0.1:{site.Cluster[node].RegistryPort}")
            ),
            _certificates.AuthorityFile
        );
        var shop = new ShopApplications(address, run, _work);
        shop.Start(pricesEnd: Read(site, Prices) is [.., var last] ? last.Offset + 1 : 0);
        return shop;
    }

    /// <summary>Waits until a run has brought several versions of the schema, and each application has handled its records.</summary>
    private async Task UntilWorkedAsync(ShopApplications shop, string run)
    {
        foreach (var topic in new[] { OrdersTopic, Clicks, Jobs })
        {
            await UntilAsync(shop, $"the work of the run {run} on {topic}", () =>
                Task.FromResult(_work.TimesOf(topic, $"{run} 200") > 0)
            );
        }
    }

    /// <summary>Waits until a mirror has what all groups have done so far.</summary>
    private async Task UntilFollowedAsync(ShopApplications shop, MirrorSite copy, string run)
    {
        await UntilWorkedAsync(shop, run);
        var rejected = _work.KeysOf(Jobs).Count(key => int.Parse(key.Split(' ')[1]) % 20 == 3);
        await UntilAsync(shop, "the groups at the copy", async () =>
            (await DeadJobsAsync(copy)).Count >= rejected
            && await CountOffsetsAsync(Bank) == 3
            && await CountOffsetsAsync(Auditors) == 6
        );

        async Task<int?> CountOffsetsAsync(string group) =>
            (await copy.GetAsync(1, $"groups/{group}/offsets"))
                ?["items"]!.AsArray()
                .Count(o => (long?)o!["committed"] > 0);
    }

    /// <summary>Stops the producers, and compares all that a site has with what the applications have done.</summary>
    private async Task FinishAsync(ShopApplications shop, MirrorSite site)
    {
        await shop.StopProducersAsync();
        var records = new[] { OrdersTopic, Clicks, Jobs }.ToDictionary(topic => topic, topic => Read(site, topic));
        var jobs = records[Jobs].ToLookup(job => job.Value!.Split(' ')[0]);
        records[Jobs] = [.. jobs[Good]];
        foreach (var (topic, due) in records)
        {
            Assert.Equal("first 0", due.Select(record => record.Key).Min(StringComparer.Ordinal));
            await UntilNoneAsync($"skipped in {topic}", () =>
                Task.FromResult(due.Select(record => record.Key).Where(key => _work.TimesOf(topic, key) == 0))
            );
        }

        var orders = records[OrdersTopic].Select(order => order.Key).ToList();
        await UntilNoneAsync("without a debit", () => Task.FromResult(orders.Except(KeysIn(Debits))));
        await UntilNoneAsync("not listed as dead", async () =>
            jobs[Bad]
                .Select(job => (job.Partition, job.Offset))
                .Except(await DeadJobsAsync(site))
                .Select(job => $"{job}")
        );
        await shop.DisposeAsync();

        Assert.Equal(KeysIn(Debits), KeysIn(Credits));
        Assert.Equal(jobs[Bad].Select(job => (job.Partition, job.Offset)).Order(), await DeadJobsAsync(site));
        Assert.NotEmpty(jobs[Tomorrow]);
        Assert.Empty(jobs[Tomorrow].Select(job => job.Key).Intersect(_work.KeysOf(Jobs)));
        MirroredApplication.AssertCompacted(Read(site, Prices));
        CheckOrders(site);

        List<string> KeysIn(string topic) => [.. Read(site, topic).Select(r => r.Key).Order(StringComparer.Ordinal)];

        async Task UntilNoneAsync(string what, Func<Task<IEnumerable<string>>> find)
        {
            for (
                var end = DateTime.UtcNow.AddMinutes(2);
                (await find()).ToList() is [_, ..] left;
                await Task.Delay(500)
            )
            {
                await shop.CheckAsync();
                Assert.True(DateTime.UtcNow < end, $"{left.Count} are {what}: {string.Join(", ", left.Take(20))}");
            }
        }
    }

    /// <summary>Reads all orders anew, with a client that knows only this site's registry.</summary>
    private static void CheckOrders(MirrorSite site)
    {
        using var registry = new ShopAddress("", $"http://127.0.0.1:{site.Cluster[1].RegistryPort}", "").NewRegistry();
        var deserializer = new Confluent.SchemaRegistry.Serdes.AvroDeserializer<Avro.Generic.GenericRecord>(registry);
        foreach (
            var record in MirroredApplication.ReadBytes(site.Bootstrap, OrdersTopic, IsolationLevel.ReadCommitted, 3)
        )
        {
            var order = deserializer.DeserializeAsync(
                record.Message.Value,
                false,
                new(MessageComponentType.Value, OrdersTopic)
            );
            Orders.Check(record.Message.Key, order.GetAwaiter().GetResult());
        }
    }

    private async Task FailBackAsync(string toSecond, int copiedVersions)
    {
        await _first.HealAsync();
        await _second.RunAsync(1, "mirror delete standby --yes");
        foreach (var topic in Topics)
        {
            await _first.RunAsync(1, $"topics delete {topic} --yes");
        }

        // The site may have died just after a registration.
        for (var version = await VersionsAsync(_first); version > copiedVersions; version--)
        {
            await _first.RunAsync(1, $"schemas delete {OrdersTopic}-value --version {version} --yes");
            await _first.RunAsync(1, $"schemas delete {OrdersTopic}-value --version {version} --permanent --yes");
        }

        await using (var shop = Start(_second, "meanwhile"))
        {
            Say(await _first.RunAsync(1, $"mirror create back --properties {toSecond} --acls --users"));
            await UntilFollowedAsync(shop, _first, "meanwhile");
            await shop.StopProducersAsync();
        }

        Say(await _first.RunAsync(3, "mirror promote back --yes"));
        await _second.Cluster.KillAllAsync();
        await using var home = Start(_first, "home");
        await UntilWorkedAsync(home, "home");
        await FinishAsync(home, _first);

        // A planned move repeats nothing.
        Assert.All(new[] { OrdersTopic, Clicks }, topic =>
            Assert.DoesNotContain(_work.KeysOf(topic), key => !key.StartsWith("first") && _work.TimesOf(topic, key) > 1)
        );
    }
}
