using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>The short form of the soak: the real broker under load, killed, stopped and started again.</summary>
[Trait("needs", "processes")]
public sealed class VerifyingLoadTests
{
    private static LoadOptions Options => new()
    {
        Duration = TimeSpan.FromSeconds(8), Seed = Random.Shared.Next(1_000_000), Topics = 60, Producers = 6, Groups = 3, LongestLife = TimeSpan.FromSeconds(4), Binary = BrokerBinary.Path,
    };

    public static TheoryData<string> SyncModes => new(TestSize.Rows(1, "commit", "interval", "none"));

    [Theory, MemberData(nameof(SyncModes))]
    [Trait("scaled", "kills")]
    public Task Every_record_is_in_its_place_after_kills_and_restarts(string sync) => VerifyAsync(Options with { SyncModes = [sync] });

    /// <summary>The load itself must be able to fail: here the broker cannot know that it has lost anything.</summary>
    [Fact]
    [Trait("long", "kills")]
    public async Task Broker_that_is_given_an_older_copy_of_its_data_is_found_out()
    {
        var data = "";
        var older = "";
        var acknowledgedBefore = 0L;
        var wasRightUntilThen = false;
        Load? load = null;
        var options = Options with
        {
            SyncModes = ["commit"],
            // Ends with the first finding. A busy machine may take long to come that far.
            Duration = TimeSpan.FromMinutes(20),
            MaxFindings = 1,
            Avoid = Avoid.Transactions,
            BeforeStart = (folder, life) =>
            {
                var acknowledged = load!.Tally.Acknowledged;
                if (life == 2)
                {
                    (data, older) = (Path.Combine(folder, "disk/data"), Path.Combine(folder, "disk/older"));
                    CopyFolder(data, older);
                    acknowledgedBefore = acknowledged;
                }
                else if (Directory.Exists(older) && acknowledged > acknowledgedBefore + 50_000)
                {
                    // A life may have ended before it took a record, and then nothing would be lost.
                    Directory.Move(data, Path.Combine(folder, "disk/newer"));
                    Directory.Move(older, data);
                    wasRightUntilThen = !load.Findings.Kept.Any();
                }
            },
        };
        load = new Load(options, _ => { });
        await using (load)
        {
            await load.RunAsync();
            Assert.True(wasRightUntilThen);
            // A search by time or an idempotent producer may be the first to miss a record.
            Assert.Contains(load.Findings.Kept, f => f.Kind is Wrong.Lost or Wrong.EndWentBack or Wrong.Changed or Wrong.TimeLookup or Wrong.Sequence);
        }

        // The broker has ended now, and changes nothing in it any more.
        Directory.Delete(load.Folder, recursive: true);
    }

    private static async Task VerifyAsync(LoadOptions options)
    {
        await using var load = new Load(options, _ => { });
        await load.RunAsync();
        TestContext.Current.TestOutputHelper?.WriteLine($"seed {options.Seed}\n{Soak.Table(load)}");
        Assert.True(load.Findings.Count == 0, $"seed {options.Seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}");
        Assert.True(load.Tally.Verified > 1000, $"only {load.Tally.Verified} records were verified: that is no load");
        Assert.True(load.Tally is { TransactionsVerified: > 0, ZombiesFenced: > 0 }, Soak.Table(load));
    }

    private static void CopyFolder(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }

        foreach (var folder in Directory.GetDirectories(from))
        {
            CopyFolder(folder, Path.Combine(to, Path.GetFileName(folder)));
        }
    }
}
