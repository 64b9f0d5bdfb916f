using System.Net.Sockets;
using System.Text;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Testing;
using FlyMQ.TestKit.Clients;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Registry.Tests;

/// <summary>A request that takes long, or never ends, holds up no other.</summary>
public sealed class SlowRequestTests
{
    private readonly LocalRegistry _registry = new();

    [Fact]
    public async Task Other_work_gets_its_turn_between_the_versions_of_a_transitive_check()
    {
        _registry.Register("s", SchemaFormat.Avro, "'int'");
        _registry.Register("s", SchemaFormat.Avro, "'long'");
        var level = ClusterImage.NoConfigs.Add(RegistrySettings.LevelKey, "BACKWARD_TRANSITIVE");
        var settings = new RegistrySettings(_registry.Image.WithSettings("s", level, revision: 0), "s");
        var (work, allWait) = (_registry.Services.Work, new TaskCompletionSource());
        using var gone = new CancellationTokenSource();
        var first = work.RunAsync(0, () => allWait.Task.Wait(Timeout.Infinite), CancellationToken.None);
        var check = _registry.Services.Registrations.CheckAsync(
            new RegistryCaller(Rights: null!, gone.Token),
            _registry.CandidateOf(SchemaFormat.Avro, "'double'"),
            settings,
            settings.Image.SubjectOf("s").Live
        );
        var other = work.RunAsync(0, gone.CancelAsync, CancellationToken.None);

        allWait.SetResult();

        await Task.WhenAll(first, other);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => check);
    }

    [Fact]
    public async Task A_schema_that_finds_no_memory_gives_up_the_turn_within_a_second()
    {
        var node = new SmallNode();
        using var guard = new MemoryGuard(256 << 20, node, node, NullLogger.Instance);
        var work = new SchemaWork(guard);
        var large = work.RunAsync(SchemaLimits.MaxBytes, () => "large", CancellationToken.None);
        var small = work.RunAsync(100, () => "small", CancellationToken.None);

        node.Seconds = 1;

        Assert.Equal("small", await small.WaitAsync(TimeSpan.FromSeconds(30)));
        await Assert.ThrowsAsync<NoMemoryException>(() => large);
    }

    [Fact]
    public async Task A_change_waits_only_for_those_of_its_own_subject()
    {
        var (store, slow) = (_registry.Services.Store, new TaskCompletionSource<RegistryChange<string>>());
        Task<string> ChangeAsync(string subject) =>
            store.ChangeAsync(subject, _ => Task.FromResult(new RegistryChange<string>(null, _ => subject)), default);
        var first = store.ChangeAsync("a", _ => slow.Task, default);

        var (same, other) = (ChangeAsync("a"), ChangeAsync("b"));

        Assert.Equal((false, true), (same.IsCompleted, other.IsCompleted));
        slow.SetResult(new(null, _ => "slow"));
        Assert.Equal(["slow", "a", "b"], await Task.WhenAll(first, same, other));
    }

    [Fact]
    public void A_schema_whose_guids_are_both_taken_is_refused_and_not_proposed_for_ever()
    {
        var candidate = _registry.CandidateOf(SchemaFormat.Avro, "'int'");
        var other = _registry.CandidateOf(SchemaFormat.Avro, "'long'").Schema;
        var image = _registry
            .Image.With(1, other with { Guid = candidate.Schema.Guid })
            .With(2, other with { Guid = candidate.Schema.Fingerprint });

        var refusal = Assert.Throws<RegistryError>(() =>
            RegistrationRules.CommandFor(
                Guid.NewGuid(),
                new(image, "s"),
                new(SchemaFormat.Avro, ""),
                candidate,
                1 << 20
            )
        );

        Assert.Equal(RegistryError.NotPermitted, refusal.Code);
    }

    [Fact]
    [Trait("long", "schemas")]
    public async Task Clients_that_hang_within_large_bodies_stop_no_reader_and_soon_lose_their_turns()
    {
        await using var broker = await FlyMQBroker.StartAsync(SharedRegistry.OptionsOf());
        using var registry = new RegistryClient(broker.SchemaRegistryUrl);
        var (url, large) = (new Uri(broker.SchemaRegistryUrl), $"{{'type':'int','doc':'{new string('x', 50_000)}'}}");
        var id = (await registry.RegisterAsync("large", large)).Id;
        var hung = await Task.WhenAll(Enumerable.Range(0, 2 * LargeTurn.AtOnce).Select(_ => HangAsync()));

        Assert.Equal(large, await registry.AskAsync($"GET /schemas/ids/{id}/schema"));
        Assert.Contains(hung, answer => !answer.IsCompleted);
        Assert.Equal(id, (await registry.RegisterAsync("other", large)).Id);
        Assert.All(await Task.WhenAll(hung), line => Assert.Equal("HTTP/1.1 408 Request Timeout", line));

        // Gives the first line of the answer, once a part of the body is sent.
        async Task<Task<string?>> HangAsync()
        {
            var client = new TcpClient();
            await client.ConnectAsync(url.Host, url.Port);
            var head =
                "POST /subjects/s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 99999\r\n\r\n";
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(head.PadRight(50_000)));
            return ReadAsync();

            async Task<string?> ReadAsync()
            {
                using (client)
                {
                    return await new StreamReader(client.GetStream()).ReadLineAsync();
                }
            }
        }
    }

    /// <summary>Its clock stands still, and its timers run.</summary>
    private sealed class SmallNode : TimeProvider, IProcessMemory
    {
        public volatile int Seconds;

        public long UsedBytes => 100 << 20;

        public override long GetTimestamp() => Seconds * TimestampFrequency;

        public void GiveBack() { }
    }
}
