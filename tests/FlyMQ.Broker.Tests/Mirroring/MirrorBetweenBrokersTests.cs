using System.Buffers;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Broker.Tests.Mirroring.MirroringBroker;

namespace FlyMQ.Broker.Tests.Mirroring;

public sealed class MirrorBetweenBrokersTests : IAsyncLifetime
{
    private MirroringBroker _source = null!;
    private MirroringBroker _target = null!;
    private FlyMQ.TestKit.Wire.Client _there = null!;
    private FlyMQ.TestKit.Wire.Client _here = null!;

    public async ValueTask InitializeAsync()
    {
        (_source, _target) = (await StartAsync(), await StartAsync());
        (_there, _here) = (await _source.ConnectAsync(), await _target.ConnectAsync());
        await _there.CreateAsync(Topic, partitions: 2, ("max.message.bytes", "8000000"), ("retention.ms", "-1"));
    }

    public async ValueTask DisposeAsync()
    {
        await _here.DisposeAsync();
        await _there.DisposeAsync();
        await _target.DisposeAsync();
        await _source.DisposeAsync();
    }

    [Fact]
    public async Task Batches_keep_their_bytes_whatever_the_rules_of_the_topic_here_are()
    {
        await _there.AppendAsync(Topic, Batches.At(1000, 2000));
        await _there.AppendAsync(Topic, Batches.OfSize(3_000_000));
        await _there.AppendAsync(Topic, Batches.Of("other"), partition: 1);
        await _target.MirrorAsync(
            _source,
            ("message.timestamp.type", "LogAppendTime"),
            ("compression.type", "gzip"),
            ("segment.bytes", "1048576"),
            ("retention.ms", "-1")
        );
        await _target.ReachesAsync(3);
        await _source.BeginNewLifeAsync();
        await _target.BeginNewLifeAsync();
        foreach (var codec in Enum.GetValues<CompressionType>())
        {
            var batch = Batches.Compressed(codec);
            await Until.TrueAsync(async () => (await _there.ProduceAsync(Topic, batch)).ErrorCode == 0, "the leader");
        }

        await _target.ReachesAsync(8);

        Assert.Equal(await BatchesAsync(_there), await BatchesAsync(_here));
        await UntilAsync(() => _target.Broker.Partitions.Find(Topic, 1)!.View.HighWatermark.Value == 1, "the other");
        Assert.Equal(["other"], (await _here.FetchAsync(Words.Fetch(Topic, 0, partition: 1))).Values());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_start_follows_also_from_inside_a_batch_and_to_the_end(bool isTiered)
    {
        await _there.AppendAsync(Topic, Batches.Of("a", "b"));
        await _there.AppendAsync(Topic, Batches.Of("c", "d", "e"));
        await _source.Partition.DeleteRecordsAsync(new Offset(3));
        await _target.MirrorAsync(_source, ("remote.storage.enable", isTiered ? "true" : "false"));
        await _target.ReachesAsync(5);
        await UntilAsync(() => _target.Partition.View.LogStartOffset.Value == 3, "the start");
        await _there.AppendAsync(Topic, Batches.Of("f"));
        await _target.ReachesAsync(6);
        await UntilAsync(() => !isTiered || _target.Metadata.Image.Topics[Topic].Pointers[0].End.Value == 6, "uploads");
        Assert.Equal(["c", "d", "e", "f"], (await _here.FetchAsync(Words.Fetch(Topic, 3))).Values());

        await _source.Partition.DeleteRecordsAsync(new Offset(6));

        await UntilAsync(() => _target.Partition.View.LogStartOffset.Value == 6, "the later start");
        await _target.BeginNewLifeAsync();
        await _there.AppendAsync(Topic, Batches.Of("g"));
        await _target.ReachesAsync(7);
        Assert.Equal(["g"], (await _here.FetchAsync(Words.Fetch(Topic, 6))).Values());
    }

    [Fact]
    public async Task Committed_records_are_the_same_and_a_promotion_aborts_the_open_transaction()
    {
        var first = await new WireProducer(_there, "first", version2: true).InitAsync();
        var second = await new WireProducer(_there, "second", version2: false).InitAsync();
        await _target.MirrorAsync(_source);
        await first.SendAsync(Topic, "committed");
        await second.SendAsync(Topic, "aborted");
        await first.FinishAsync(commits: true);
        await second.FinishAsync(commits: false);
        await second.SendAsync(Topic, "open");
        await _there.AppendAsync(Topic, Batches.OfProducer(7, sequence: 0, ["idempotent"]));
        await _target.ReachesAsync(6);
        Assert.Equal(["committed"], await WireProducer.ReadCommittedAsync(_here, Topic));
        Assert.Equal([new Offset(4)], _target.Partition.Producers().Select(p => p.CurrentTransactionStartOffset));

        await _target.PromoteAsync();

        await second.FinishAsync(commits: true);
        // The source's producer 7 is another than the one here.
        Assert.Equal(7, await _here.AppendAsync(Topic, Batches.OfProducer(7, sequence: 0, ["own"])));
        Assert.Equal(["committed", "idempotent", "own"], await WireProducer.ReadCommittedAsync(_here, Topic));
        var forged = await _here.ProduceAsync(Topic, Batches.OfProducer(1L << 62, sequence: 0, ["forged"]));
        Assert.Equal(ErrorCode.InvalidRecord, forged.ErrorCode);
    }

    [Fact]
    public async Task Writers_are_refused_by_the_name_of_the_mirror_and_leave_no_marker()
    {
        await _there.AppendAsync(Topic, Batches.Of("a"));
        await _target.MirrorAsync(_source, (ShareConfigs.TakesDeadLetters, "true"));
        await _target.ReachesAsync(1);

        var produced = await _here.ProduceAsync(Topic, Batches.Of("own"));
        var grown = await _here.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = Topic, Count = 3 }] });
        var configs = new ConfigResolver(1, new Dictionary<string, string> { [ShareConfigs.DeadLetterPrefix] = "o" });
        var letters = DeadLetterTopics.ObstacleOf(Topic, _target.Metadata.Image, configs);
        foreach (var version2 in (bool[])[false, true])
        {
            var producer = await new WireProducer(_here, $"own-{version2}", version2).InitAsync();
            Assert.Equal(ErrorCode.None, version2 ? ErrorCode.None : await producer.AddAsync(Topic));
            Assert.Equal(ErrorCode.PolicyViolation, await producer.ProduceAsync(Topic, "own"));
            await producer.FinishAsync(commits: false);
        }

        Assert.Equal((ErrorCode.PolicyViolation, false), (produced.ErrorCode, produced.ErrorCode.IsRetriable()));
        Assert.All([produced.ErrorMessage, grown.Results[0].ErrorMessage, letters?.Reason], text =>
            Assert.Contains("mirror 'old'", text, StringComparison.Ordinal)
        );
        Assert.Equal(ErrorCode.PolicyViolation, (await _target.Partition.DeleteRecordsAsync(new Offset(1))).Error);
        await _there.AppendAsync(Topic, Batches.Of("b"));
        await _target.ReachesAsync(2);
        Assert.Equal(await BatchesAsync(_there), await BatchesAsync(_here));
    }

    [Fact]
    public async Task A_partition_stops_if_the_source_deletes_records_during_a_pause()
    {
        await _there.AppendAsync(Topic, Batches.Of("a"));
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(1);
        await _target.PauseAsync();
        await _there.AppendAsync(Topic, Batches.Of("missed", "late"));
        await _source.Partition.DeleteRecordsAsync(new Offset(2));
        await _target.ResumeAsync();

        var text = "The source has deleted the records from offset 1 on before they were copied. It begins at 2.";
        Assert.Equal(new MirrorStop(MirrorStopKind.RecordsDeleted, text), await _target.StopsAsync());
        await _there.AppendAsync(Topic, Batches.Of("other"), partition: 1);
        await UntilAsync(() => _target.Broker.Partitions.Find(Topic, 1)!.View.HighWatermark.Value == 1, "the other");
        Assert.Equal(["a"], (await _here.FetchAsync(Words.Fetch(Topic, 0))).Values());
    }

    [Fact]
    public async Task A_tiered_copy_uploads_the_records_that_its_source_deletes()
    {
        await _there.AppendAsync(Topic, Batches.Of("a", "b"));
        await _target.MirrorAsync(_source, ("remote.storage.enable", "true"), ("remote.copy.lag.ms", "3600000"));
        await _target.ReachesAsync(2);

        await _source.Partition.DeleteRecordsAsync(new Offset(2));

        await UntilAsync(() => _target.Partition.View.LogStartOffset.Value == 2, "the deletion");
        Assert.Equal(2, _target.Metadata.Image.Topics[Topic].Pointers[0].End.Value);
    }

    [Fact]
    public async Task A_deleted_topic_stays_here_and_stops_when_it_is_created_again()
    {
        await _there.AppendAsync(Topic, Batches.Of("a"));
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(1);

        await _there.DeleteAsync(Topic);
        await _target.FailsAsync("UNKNOWN_TOPIC");
        await _there.CreateAsync(Topic, partitions: 2);
        await _there.AppendAsync(Topic, Batches.Of("x", "y"));

        Assert.Equal(MirrorStopKind.TopicRecreated, (await _target.StopsAsync()).Kind);
        Assert.Equal(["a"], (await _here.FetchAsync(Words.Fetch(Topic, 0))).Values());
    }

    [Fact]
    public async Task A_throttle_holds_records_back_until_it_is_raised()
    {
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(0);
        await _target.PauseAsync();
        await _target.UpdateAsync(settings => settings with { IsPaused = false, ThrottleBytesPerSecond = 1000 });
        await _there.AppendAsync(Topic, Batches.OfSize(1_000_000));
        await _there.AppendAsync(Topic, Batches.OfSize(1_000_000));

        // The first batch comes whole, and the debt lasts for minutes.
        await UntilAsync(() => _target.Figures is { Copied: 1, LagMs: > 300 }, "the first batch alone");
        await _target.UpdateAsync(settings => settings with { ThrottleBytesPerSecond = 0 });

        await _target.ReachesAsync(2);
    }

    /// <summary>Each batch of the first partition, without its leader epoch.</summary>
    private static async Task<List<string>> BatchesAsync(FlyMQ.TestKit.Wire.Client client)
    {
        var fetched = await client.FetchAsync(Words.Fetch(Topic, 0, maxBytes: 9 << 20, partitionMaxBytes: 9 << 20));
        List<string> batches = [];
        foreach (var batch in new RecordBatchReader(((SequenceRecordsSource)fetched.Records!).Records.ToArray()))
        {
            batches.Add(Convert.ToBase64String([.. batch.Span[..12], .. batch.Span[16..]]));
        }

        return batches;
    }
}
