using System.Diagnostics;
using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Features;

/// <summary>A reader builds the table of a compacted topic again and again. It must have the last value of each key.</summary>
internal sealed class TableCheck(FeatureScene scene, bool isTiered) : IFeatureCheck
{
    private static readonly TimeSpan TombstonesStay = TimeSpan.FromSeconds(30);

    private readonly NumberedTopic _topic = new(scene.Load, isTiered ? "tiered-table" : "table", RecordOf);
    private readonly CancellationTokenSource _stop = new();
    private readonly long[] _verifiedEnds = new long[NumberedTopic.Partitions];
    private Task _reading = Task.CompletedTask;
    private long _tables;
    private long _removed;

    public string Summary => $"{_tables} tables of \"{_topic.Name}\"; the last lacked {_removed} older records";

    public async Task StartAsync()
    {
        Dictionary<string, string> configs = new(isTiered ? NumberedTopic.Tiered : [])
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "5000",
            ["min.cleanable.dirty.ratio"] = "0.1",
            ["delete.retention.ms"] = $"{TombstonesStay.TotalMilliseconds}",
        };
        await _topic.StartAsync(scene.Bootstrap, configs);
        _reading = NumberedTopic.OnThread(ReadAgainAndAgain);
    }

    public async Task VerifyAsync()
    {
        await _topic.FinishAsync();
        await scene.Chaos.UntilAsync($"the whole of {_topic.Name}, compacted", () => _verifiedEnds.Sum() != _topic.Sent
                ? $"{_verifiedEnds.Sum()} of {_topic.Sent} offsets"
            : _removed == 0 ? "that no record was removed"
            : null);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading;
        await _topic.DisposeAsync();
        _stop.Dispose();
    }

    /// <summary>Some keys are written often, and most seldom. A fifth of the records are tombstones.</summary>
    private static (string, string?) RecordOf(long number)
    {
        var hash = unchecked((ulong)number * 0x9E3779B97F4A7C15) >> 24;
        var key = (hash >> 8) % (hash % 2 == 0 ? 10UL : 3000UL);
        return ($"{key}", hash % 5 == 0 ? null : $"{number}");
    }

    private void ReadAgainAndAgain()
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = scene.Bootstrap,
            GroupId = "unused",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            AutoOffsetReset = AutoOffsetReset.Error,
        };
        var builder = new ConsumerBuilder<string, string?>(config).SetLogHandler((_, _) => { });
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var consumer);
        for (var pass = 0; !_stop.Token.WaitHandle.WaitOne(2000); pass++)
        {
            try
            {
                Read(consumer, pass % NumberedTopic.Partitions);
            }
            catch (ConsumeException error)
            {
                _topic.Report(Wrong.Refused, "a record of the table", $"{error.Error.Code}: {error.Message}");
            }
        }
    }

    private void Read(IConsumer<string, string?> consumer, int partition)
    {
        var (clock, table, records) = (Stopwatch.StartNew(), new Dictionary<string, string?>(), 0L);
        consumer.Assign(new TopicPartitionOffset(_topic.Name, partition, Offset.Beginning));
        while (!_stop.IsCancellationRequested)
        {
            switch (consumer.Consume(100))
            {
                case { IsPartitionEOF: true } end:
                    // A slower reader may miss a tombstone, as in Kafka.
                    Compare(table, partition, end.Offset, sawTombstones: clock.Elapsed < TombstonesStay);
                    (_verifiedEnds[partition], _removed) = (end.Offset, end.Offset - records);
                    _tables++;
                    consumer.Unassign();
                    return;
                case { Message: var record } at:
                    _topic.Check(partition, at.Offset, record.Key, record.Value);
                    table[record.Key] = record.Value;
                    records++;
                    break;
            }
        }
    }

    private void Compare(Dictionary<string, string?> table, int partition, long end, bool sawTombstones)
    {
        Dictionary<string, string?> model = [];
        for (var offset = 0L; offset < end; offset++)
        {
            var (key, value) = _topic.RecordOf(NumberedTopic.NumberAt(partition, offset));
            model[key] = value;
        }

        var due = model.Where(entry => sawTombstones || entry.Value is not null);
        foreach (var (key, value) in due.Where(entry => table.GetValueOrDefault(entry.Key) != entry.Value).Take(1))
        {
            var wanted = $"key {key} with {value ?? "no value"} below {partition}@{end}";
            _topic.Report(Wrong.Lost, wanted, table.GetValueOrDefault(key) ?? "no value");
        }
    }
}
