using System.Globalization;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>
/// Kafka Streams with <c>exactly_once_v2</c> counts words on three nodes. Lines keep coming while a node or the
/// application is killed, so each kill meets transactions.
/// </summary>
[Trait("long", "cluster")]
public sealed class StreamsExactlyOnce : IAsyncDisposable
{
    private const string Application = "words";
    private const string Input = "lines";
    private const string Output = "counts";
    private const string Changelog = "words-counts-changelog";
    private const int Partitions = 3;
    private const int Words = 200_000;
    private const int WordsOfLine = 10;
    private const int Vocabulary = 500;
    private const int Parts = 8;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly DirectoryInfo _state = Directory.CreateTempSubdirectory("flymq-streams-");
    private readonly Dictionary<string, long> _sent = [];
    private readonly Dictionary<string, long> _counted = [];
    private readonly Random _random = new(1);
    private ClusterProcesses _cluster = null!;
    private HelperClient? _streams;

    [Fact]
    public async Task Every_word_counts_once_while_nodes_and_the_application_are_killed()
    {
        JavaHelper.Require();
        await using var cluster = _cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Input, Partitions);
        await cluster.CreateTopicAsync(Output, Partitions);
        ProducerConfig idempotent = new() { BootstrapServers = cluster.Bootstrap, EnableIdempotence = true };
        var builder = new ProducerBuilder<Null, string>(idempotent).SetLogHandler((_, _) => { });
        using var producing = Librdkafka.DestroyAtEnd(builder.Build(), out var lines);
        using var reading = Librdkafka.DestroyAtEnd(ReaderOf(Output), out var counts);
        await StartStreamsAsync();

        foreach (var node in cluster.Nodes)
        {
            await CountAsync(lines, counts, () => KillAsync(node));
        }

        await CountAsync(lines, counts, () => KillStreamsAsync(wipe: false));
        foreach (var node in cluster.Nodes)
        {
            await CountAsync(lines, counts, () => KillAsync(node));
        }

        // Without the cleaner, the changelog would have a record for each word.
        var kept = 0;
        await Until.TrueAsync(
            "the changelog is cleaned",
            async () => (kept = await Task.Run(CountChangelog)) < Words / 4,
            Patience,
            () => $"{kept} records"
        );
        await CountAsync(lines, counts, () => KillStreamsAsync(wipe: true));

        Assert.Equal(Words, _counted.Values.Sum());
        Assert.Equal(_sent, _counted);
        JsonNode? stored = null;
        await Until.TrueAsync(
            "the store answers",
            async () => (stored = await _streams!.CallAsync("storedCounts", [])) is not null,
            Patience
        );
        Assert.Equal(_sent, stored!.AsObject().ToDictionary(word => word.Key, word => word.Value!.GetValue<long>()));
        var restored = await RestoredAsync();
        Assert.InRange(restored, Vocabulary, Words / 2);
        TestContext.Current.TestOutputHelper?.WriteLine($"{kept} records in the changelog, {restored} restored");
    }

    public async ValueTask DisposeAsync()
    {
        await (_streams?.DisposeAsync() ?? ValueTask.CompletedTask);
        _state.Delete(recursive: true);
    }

    /// <summary>Sends a part of the words, makes the fault once they are being counted, and waits for all counts.</summary>
    private async Task CountAsync(IProducer<Null, string> lines, IConsumer<string, string> counts, Func<Task> fault)
    {
        var before = _counted.Values.Sum();
        List<Task> deliveries = [];
        var faulting = Task.CompletedTask;
        var (isMade, left) = (false, Words / Parts / WordsOfLine);
        await Until.TrueAsync(
            "all words are counted",
            async () =>
            {
                // Four fifths of the lines wait for the fault, however long the application takes to start.
                var held = isMade ? 0 : Words / Parts / WordsOfLine * 4 / 5;
                for (var i = 0; i < 20 && left > held; i++, left--)
                {
                    deliveries.Add(
                        lines.ProduceAsync(new TopicPartition(Input, left % Partitions), new() { Value = NextLine() })
                    );
                }

                Take(counts);
                if (!isMade && _counted.Values.Sum() > before)
                {
                    (isMade, faulting) = (true, fault());
                }

                if (faulting.IsCompleted)
                {
                    await faulting;
                    await RestoredAsync();
                }

                return left == 0 && faulting.IsCompleted && _counted.Values.Sum() >= _sent.Values.Sum();
            },
            Patience,
            () => $"{_counted.Values.Sum()} of {_sent.Values.Sum()}"
        );
        await Task.WhenAll([faulting, .. deliveries]);
    }

    private string NextLine()
    {
        string[] words = [.. Enumerable.Range(0, WordsOfLine).Select(_ => $"word{_random.Next(Vocabulary)}")];
        foreach (var word in words)
        {
            _sent[word] = _sent.GetValueOrDefault(word) + 1;
        }

        return string.Join(' ', words);
    }

    /// <summary>Each word's counts must be 1, 2, 3 and so on, without a gap or a repetition.</summary>
    private void Take(IConsumer<string, string> counts)
    {
        while (counts.Consume(TimeSpan.Zero) is { } record)
        {
            if (record.Message is { Key: var word, Value: var count })
            {
                var next = _counted[word] = _counted.GetValueOrDefault(word) + 1;
                Assert.Equal((word, next), (word, long.Parse(count, CultureInfo.InvariantCulture)));
            }
        }
    }

    private async Task KillAsync(Brokers.BrokerProcess node)
    {
        await node.KillAsync();
        await _cluster.UntilAsync("the other nodes have taken over", Input, partition =>
            partition.Leader > 0 && partition.InSyncReplicas.Length < partition.Replicas.Length
        );
        await node.StartAgainAsync();
        foreach (var topic in new[] { Input, Output, Changelog, "__consumer_offsets", "__transaction_state" })
        {
            await _cluster.UntilInSyncAsync(topic);
        }
    }

    private async Task KillStreamsAsync(bool wipe)
    {
        var killed = _streams!;
        _streams = null;
        await killed.DisposeAsync();
        if (wipe)
        {
            Directory.Delete(Path.Combine(_state.FullName, Application), recursive: true);
        }

        await StartStreamsAsync();
    }

    private async Task StartStreamsAsync()
    {
        _streams = new HelperClient(_cluster.Bootstrap, JavaHelper.Start);
        await _streams.CallAsync(
            "countWords",
            new()
            {
                ["application"] = Application,
                ["input"] = Input,
                ["output"] = Output,
                ["stateDir"] = _state.FullName,
            },
            Patience
        );
    }

    /// <summary>Throws with the application's last lines if it has failed.</summary>
    private async Task<long> RestoredAsync() => (await _streams!.CallAsync("restoredRecords", []))!.GetValue<long>();

    private int CountChangelog()
    {
        using var reading = Librdkafka.DestroyAtEnd(ReaderOf(Changelog), out var changelog);
        var records = 0;
        for (HashSet<Partition> ended = []; ended.Count < Partitions; )
        {
            var record = changelog.Consume(Patience) ?? throw new TimeoutException("the changelog has no end");
            records += record.IsPartitionEOF ? 0 : 1;
            ended.UnionWith(record.IsPartitionEOF ? [record.Partition] : []);
        }

        return records;
    }

    private IConsumer<string, string> ReaderOf(string topic)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = _cluster.Bootstrap,
            GroupId = "unused",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            IsolationLevel = IsolationLevel.ReadCommitted,
            AutoOffsetReset = AutoOffsetReset.Error,
        };
        var reader = new ConsumerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        reader.Assign(
            Enumerable.Range(0, Partitions).Select(p => new TopicPartitionOffset(topic, p, Offset.Beginning))
        );
        return reader;
    }
}
