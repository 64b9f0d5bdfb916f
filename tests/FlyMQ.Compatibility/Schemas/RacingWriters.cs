using System.Collections.Concurrent;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Schemas;

/// <summary>Two writers on each of three nodes register schemas in shared subjects, while one node after the other is killed.</summary>
[Trait("long", "schemas")]
public sealed class RacingWriters
{
    private const int Subjects = 3,
        BetweenFaults = 30,
        Kills = 6;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly ConcurrentQueue<Registered> _acknowledged = [];
    private int _turns;

    [Fact]
    public async Task No_id_or_version_is_given_twice_and_every_node_has_all_that_was_acknowledged()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        List<RegistryClient> nodes =
        [
            .. cluster.Nodes.Select(node => new RegistryClient($"http://127.0.0.1:{node.SchemaPort}")),
        ];
        using var end = new CancellationTokenSource();
        var writers = Task.WhenAll(
            Enumerable.Range(0, 6).Select(writer => WriteAsync(nodes[writer % 3], nodes[(writer + 1) % 3], end.Token))
        );
        try
        {
            for (var kill = 0; kill < Kills; kill++)
            {
                await ProgressAsync(writers);
                await cluster.Nodes[kill % 3].KillAsync();
                await ProgressAsync(writers);
                await cluster.Nodes[kill % 3].StartAgainAsync();
            }
        }
        finally
        {
            await end.CancelAsync();
            await writers;
        }

        var distinct = _acknowledged.Distinct().ToList();
        Assert.All(distinct.GroupBy(one => one.Id), same => Assert.Single(same.DistinctBy(one => one.Schema)));
        Assert.All(distinct.GroupBy(one => one.Schema), same => Assert.Single(same.DistinctBy(one => one.Id)));
        Assert.All(distinct.GroupBy(one => (one.Subject, one.Version)), same => Assert.Single(same));
        Assert.All(distinct.GroupBy(one => (one.Subject, one.Schema)), same => Assert.Single(same));
        foreach (var node in nodes)
        {
            RegistryReply? list = null;
            await Until.TrueAsync(
                "a node lists its schemas",
                async () => (list = await TryAsync(() => node.SendAsync("GET /schemas"))) is not null,
                Patience
            );
            var stored = list!
                .Json.AsArray()
                .Select(one => new Registered(
                    (string)one!["subject"]!,
                    (int)one["version"]!,
                    (int)one["id"]!,
                    (string)one["schema"]!
                ))
                .ToList();
            Assert.Empty(distinct.Except(stored));
            Assert.All(stored.GroupBy(one => one.Subject), subject =>
                Assert.Equal(Enumerable.Range(1, subject.Count()), subject.Select(one => one.Version))
            );
            node.Dispose();
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{_acknowledged.Count} answers for {distinct.Count} versions");
    }

    /// <summary>Null if the node is down, or has no leader.</summary>
    private static async Task<RegistryReply?> TryAsync(Func<Task<RegistryReply>> ask)
    {
        try
        {
            return await ask() is { Code: not (50002 or 50004) } reply ? reply : null;
        }
        catch (HttpRequestException)
        {
            // Otherwise the writers of a dead node would take a whole processor.
            await Task.Delay(50);
            return null;
        }
    }

    private async Task ProgressAsync(Task writers)
    {
        var wanted = _acknowledged.Count + BetweenFaults;
        await Until.TrueAsync(
            "the writers get on",
            () => _acknowledged.Count >= wanted || writers.IsCompleted,
            Patience
        );
    }

    private async Task WriteAsync(RegistryClient node, RegistryClient other, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            // Four turns in a row bring one schema, to two subjects.
            var turn = Interlocked.Increment(ref _turns);
            var (subject, schema) = ($"s{turn / 2 % Subjects}", RegistryClient.RecordOf("R", $"f{turn / 4}"));
            if (await TryAsync(() => node.RegisterAsync(subject, schema)) is not { } reply)
            {
                continue;
            }

            Assert.Equal(RegistryClient.Quoted(schema), reply.Schema);
            _acknowledged.Enqueue(new(subject, reply.Version, reply.Id, reply.Schema));
            Assert.Equal(
                reply.Schema,
                (await TryAsync(() => other.SendAsync($"GET /schemas/ids/{reply.Id}")))?.Schema ?? reply.Schema
            );
        }
    }

    private sealed record Registered(string Subject, int Version, int Id, string Schema);
}
