using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Stores;
using FlyMQ.Verification.Features;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>Three nodes under the verifying load, and an operator who purges the wrong topic.</summary>
[Trait("needs", "processes")]
[Trait("long", "tiering")]
public sealed class MistakeTests
{
    [Theory]
    [InlineData("minio", 2)]
    [InlineData("folder", 2)]
    [InlineData("azurite", 1)]
    public async Task A_topic_that_is_purged_by_mistake_comes_back_as_it_was_and_takes_writes(string kind, int mistakes)
    {
        Librdkafka.EnsureLoaded();
        await using var store = await LocalStore.StartAsync(kind);
        var seed = Random.Shared.Next(1_000_000);
        List<int> compared = [];
        var options = new LoadOptions
        {
            IsCluster = true,
            IsTiered = true,
            Binary = BrokerBinary.Path,
            Settings = new(store.Settings)
            {
                ["tiering.catalog_interval_ms"] = "500",
                ["tiering.sweep_interval_ms"] = "10000",
            },
            Steps = async (load, chaos) =>
            {
                foreach (var topic in load.Topics.Present.Where(load.IsLasting).Take(mistakes).ToList())
                {
                    await chaos.ProgressAsync();
                    compared.Add(await new MistakenPurge(new FeatureScene(load, chaos), topic).RunAsync());
                }

                await chaos.ProgressAsync();
            },
            Duration = TimeSpan.Zero,
            Seed = seed,
            SyncModes = ["commit"],
            Topics = 4,
            LastingTopics = 3,
            Producers = 3,
            Groups = 1,
            Readers = 2,
            RestMs = 50,
        };
        await using var load = new Load(options, _ => { });

        await load.RunAsync(TestContext.Current.CancellationToken);

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"seed {seed}, restored batches: {string.Join(", ", compared)}\n{Soak.Table(load)}"
        );
        Assert.True(
            load.Findings.Count == 0,
            $"seed {seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}"
        );
        Assert.Equal(mistakes, compared.Count(batches => batches > 0));
    }
}
