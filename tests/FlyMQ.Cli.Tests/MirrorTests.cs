using System.Diagnostics;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary>The shared broker is the source, at its listener with passwords. The target is this class's own.</summary>
[Collection(nameof(SharedBroker))]
public sealed class MirrorTests(SharedBroker source) : IAsyncLifetime
{
    private readonly SharedBroker _target = new();

    public ValueTask InitializeAsync() => _target.InitializeAsync();

    public ValueTask DisposeAsync() => _target.DisposeAsync();

    [Fact]
    public async Task A_mirror_is_checked_created_paused_promoted_and_deleted()
    {
        await source.CreateAsync("moved.a", 2, "one", "two");
        await source.CreateAsync("moved.b", 1, "three");
        await source.Admin.AlterConsumerGroupOffsetsAsync([new("odd\e[2J", [new("moved.a", 0, 1)])]);
        var create =
            $"mirror create old --properties {Properties(SharedBroker.Password)} --topics moved.* --groups odd.*";

        var plan = await _target.RunAsync($"{create} --dry-run");
        Assert.Contains(plan.Rows, row => row.StartsWith("moved.a 2 2 ", StringComparison.Ordinal));
        Assert.Contains(@"Groups odd\u001B[2J", plan.Rows);
        Assert.Contains("- Quotas. They follow with --quotas.", plan.Lines);
        Assert.Equal(0, _target.PartitionsOf("moved.a"));
        (await _target.TryAsync($"{create} --schemas-user key")).FailedWith("Add --schemas-from");
        (await _target.TryAsync($"{create} --schemas-from registry")).FailedWith("--schemas-from is no address");

        await _target.RunAsync($"{create} --throttle 1MiB");
        var status = await UntilAsync("mirror status old --partitions", "moved.a 0 2 2 0 0s -", "moved.b 0 1 1 0 0s -");
        Assert.Contains("Throttle 1 MiB/s", status.Rows);
        Assert.Equal(["one", "two"], _target.Values("moved.a"));
        Assert.Contains(
            "The mirror old copies it",
            (await _target.RunAsync("topics describe moved.a")).Output,
            StringComparison.Ordinal
        );
        Assert.Equal(["old"], await SuggestAsync("mirror status ol"));
        (await _target.TryAsync("mirror delete old --yes")).FailedWith("promot");

        (await _target.TryAsync("topics purge moved.a --yes")).FailedWith("Delete the records at the source");
        (await _target.TryAsync($"mirror update old --from {source.Address}")).FailedWith("Add --properties");
        (await _target.TryAsync("topics alter moved.a --config segment.ms=1h")).FailedWith("follows the source");

        await _target.RunAsync("mirror pause old");
        await _target.RunAsync("mirror update old --throttle none");
        var mirror = (await _target.RunAsync("mirror list -o json")).Json[0];
        Assert.Equal("paused 0", $"{mirror.GetProperty("state")} {mirror.GetProperty("throttle_bytes_per_second")}");
        await source.WriteAsync("moved.a", "late");
        await _target.RunAsync("mirror resume old");

        var promoted = await _target.RunAsync("mirror promote old --topic moved.a --quiet-seconds 0");
        Assert.Equal("Promoted 1 topic: moved.a", promoted.Lines[0]);
        await _target.WriteAsync("moved.a", "here");
        Assert.Equal(["one", "two", "late", "here"], _target.Values("moved.a"));
        using (var member = _target.Consumer("odd\e[2J"))
        {
            Assert.Equal(
                1,
                member.Committed([new TopicPartition("moved.a", 0)], SharedBroker.Patience)[0].Offset.Value
            );
        }

        (await _target.TryAsync("mirror promote old --force")).FailedWith("Add --yes");
        Assert.Equal(2, (await _target.TryAsync("produce moved.b", "early")).Code);
        await _target.RunAsync("mirror promote old --force --yes");
        await _target.WriteAsync("moved.b", "here");
        await _target.RunAsync("mirror delete old --yes");
        Assert.Equal("[]", (await _target.RunAsync("mirror list -o json")).Output.Trim());
        Assert.Equal(["three", "here"], _target.Values("moved.b"));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task What_is_in_the_way_is_named_and_can_be_mended()
    {
        await source.CreateAsync("taken", 1, "there");
        await _target.CreateAsync("taken");
        var create = "mirror create old --topics taken --properties";
        var wrong = await _target.TryAsync($"{create} {Properties("wrong-secret")}");
        Assert.DoesNotContain("secret", wrong.FailedWith("log in").Error, StringComparison.Ordinal);
        var plan = await _target.TryAsync($"{create} {Properties(SharedBroker.Password)} --dry-run");
        Assert.Equal((1, true), (plan.Code, plan.Output.Contains("taken exists here", StringComparison.Ordinal)));
        Assert.StartsWith("Would not create", plan.Lines[^1], StringComparison.Ordinal);
        (await _target.TryAsync($"{create} {Properties(SharedBroker.Password)}")).FailedWith("taken exists here");
        (await _target.TryAsync("mirror status old")).FailedWith("flymq-cli mirror list");

        await _target.RunAsync("topics delete taken --yes");
        await _target.RunAsync($"mirror create old --topics taken --from {source.Address}");
        (await _target.TryAsync("mirror update old")).FailedWith("Name what to change");
        await _target.RunAsync($"mirror update old --properties {Properties(SharedBroker.Password)}");
        await UntilAsync(
            "mirror status old --partitions",
            "taken 0 1 1 0 0s -",
            $"Source {source.GuardedAddress} (plain text, SCRAM-SHA-512 as admin)"
        );

        await source.RunAsync("topics delete taken --yes");
        await source.CreateAsync("taken", 1, "anew", "and more");
        Assert.Equal(1, (await UntilAsync("mirror status old", "State failing")).Code);
        Assert.Equal(["there"], _target.Values("taken"));
        await _target.RunAsync("topics delete taken --yes");
        await _target.RunAsync("mirror retry old --topic taken");
        await _target.RunAsync("mirror update old --accept-restore");
        await UntilAsync("mirror status old --partitions", "taken 0 2 2 0 0s -");
        Assert.Equal(["anew", "and more"], _target.Values("taken"));
    }

    private string Properties(string password)
    {
        var path = Path.Combine(_target.Folder, "client.properties");
        File.WriteAllText(
            path,
            $"""
            bootstrap.servers={source.GuardedAddress}
            security.protocol=sasl_plaintext
            sasl.mechanisms=SCRAM-SHA-512
            sasl.username=admin
            sasl.password={password}
            """
        );
        return path;
    }

    private async Task<CliRun> UntilAsync(string line, params string[] rows)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(50))
        {
            var run = await _target.TryAsync(line);
            if (rows.All(run.Rows.Contains))
            {
                return run;
            }

            Assert.True(clock.Elapsed < SharedBroker.Patience, run.Output + run.Error);
        }
    }

    private async Task<string[]> SuggestAsync(string words)
    {
        var line = $"--url {_target.Url} --password \"{SharedBroker.Password}\" {words}";
        return (await CliRun.OfAsync([$"[suggest:{line.Length}]", line], Stream.Null)).Succeeded().Lines;
    }
}
