using System.Text;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Broker.Tests.Mirroring.MirroringBroker;

namespace FlyMQ.Broker.Tests.Mirroring;

public sealed class MirrorOfScriptedSourceTests : IAsyncLifetime
{
    private const long Producer = 5;

    private static readonly long RecentMs = Batches.NowMs() - 60_000;

    private readonly ScriptedSource _source = new(At(0, "a"), At(1, "b", "c"));
    private MirroringBroker _target = null!;
    private FlyMQ.TestKit.Wire.Client _here = null!;

    public async ValueTask InitializeAsync() => _here = await (_target = await StartAsync()).ConnectAsync();

    public async ValueTask DisposeAsync()
    {
        await _here.DisposeAsync();
        await _target.DisposeAsync();
        await _source.DisposeAsync();
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(7_000_000_000)]
    public async Task A_log_begins_far_above_zero_and_keeps_its_gaps(long start)
    {
        var far = start + 5_000_000_000;
        _source.Log = new(At(start + 3, "a"), At(start + 9, "b")) { Start = start };
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(start + 10);
        // The next cursor may have no proof, and would not follow the start then.
        await UntilAsync(() => _target.Partition.View.LogStartOffset.Value == start, "the start");
        await _target.SettledAsync(_target.Partition.Id.TopicId);
        await _target.BeginNewLifeAsync();
        _source.Log = _source.Log with { Batches = [At(start + 20, "c"), At(far, "d")] };
        await _target.ReachesAsync(far + 1);
        await _target.PromoteAsync();

        Assert.Equal(far + 1, await _here.AppendAsync(Topic, Batches.Of("own")));
        await _target.SettledAsync(_target.Partition.Id.TopicId);
        Assert.Equal(start, (await _here.ListOffsetAsync(Topic, -2)).Offset);
        Assert.Equal(start + 3, (await _here.ListOffsetAsync(Topic, 0)).Offset);
        Assert.Equal(["a", "b", "c", "d", "own"], await ValuesAsync(start));
        Assert.Equal(["c", "d", "own"], await ValuesAsync(start + 10));
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(7_000_000_000)]
    public async Task A_source_without_records_passes_its_next_offset_on(long end)
    {
        _source.Log = new() { Start = end };
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(end);
        await UntilAsync(() => _target.Partition.View.LogStartOffset.Value == end, "the start");
        await _target.PromoteAsync();

        Assert.Equal(end, await _here.AppendAsync(Topic, Batches.Of("own")));
    }

    [Theory]
    [InlineData("ends below offset 3", new string[0])]
    [InlineData("ends below offset 3", new[] { "b" })]
    [InlineData("other records at offset 2", new[] { "b", "x" })]
    [InlineData("other records at offset 2", new[] { "b", "c", "d" })]
    public async Task A_cut_log_stops_the_partition_until_it_is_retried(string reason, string[] others)
    {
        var whole = _source.Log;
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);
        await _target.PauseAsync();
        _source.Log = others.Length == 0 ? new(At(0, "a")) : new(At(0, "a"), At(1, others));
        await _target.ResumeAsync();

        var stop = await _target.StopsAsync();

        Assert.Equal(MirrorStopKind.LogCut, stop.Kind);
        Assert.Contains(reason, stop.Text, StringComparison.Ordinal);
        _source.Log = new([.. whole.Batches, At(3, "d")]);
        await _target.RetryAsync();
        await _target.ReachesAsync(4);
        Assert.Equal(["a", "b", "c", "d"], await ValuesAsync(0));
    }

    [Fact]
    public async Task A_last_batch_that_the_source_has_thinned_still_proves_the_log()
    {
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);
        await _target.PauseAsync();
        _source.Log = new(Changed(At(1, "b"), header => header with { LastOffsetDelta = 1 }), At(3, "d"));
        await _target.ResumeAsync();

        await _target.ReachesAsync(4);
        Assert.Equal(["a", "b", "c", "d"], await ValuesAsync(0));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task The_epoch_proves_the_log_once_the_source_has_compacted_the_last_batch_away(
        bool isCut,
        bool hasNewLeader
    )
    {
        _source.Log = new(InEpoch(4, At(0, "a")), InEpoch(4, At(1, "b", "c")));
        await _target.MirrorAsync(_source, ("cleanup.policy", hasNewLeader ? "compact" : "delete"));
        await _target.ReachesAsync(3);
        await _target.PauseAsync();
        await _target.SettledAsync(_target.Partition.Id.TopicId);
        await (hasNewLeader ? _target.BeginNewLifeAsync() : Task.CompletedTask);
        _source.Log = new(InEpoch(4, At(0, "a")), InEpoch(5, At(3, "d"))) { EpochEnd = isCut ? 1 : null };
        await _target.ResumeAsync();

        if (isCut)
        {
            Assert.Equal(MirrorStopKind.LogCut, (await _target.StopsAsync()).Kind);
            Assert.Equal(["a", "b", "c"], await ValuesAsync(0));
        }
        else
        {
            await _target.ReachesAsync(4);
            await UntilAsync(() => _target.Figures!.IsCompared, "the comparison");
            Assert.Equal((null, null), (_target.Mark![0].Stop, _target.Mark[0].Warning));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task A_new_leader_without_a_proof_says_so_and_deletes_nothing_for_what_may_be_another_topic(long start)
    {
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);
        await _target.PauseAsync();
        await _target.SettledAsync(_target.Partition.Id.TopicId);
        await _target.BeginNewLifeAsync();
        _source.Log = new(At(3, "d")) { Start = start, ToldStart = 3 };
        await _target.ResumeAsync();

        await UntilAsync(() => _target.Mark![0].Warning == MirroredPartition.Unproven, "the warning");
        await FollowsAsync("e", "f");
        Assert.Equal(["a", "b", "c", "d", "e", "f"], await ValuesAsync(0));
    }

    [Fact]
    public async Task A_start_beyond_the_copy_and_a_source_that_has_lost_its_log_delete_nothing()
    {
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);

        _source.Log = _source.Log with { ToldStart = 1000 };
        await FollowsAsync("d", "e");
        _source.Log = new();

        Assert.Equal(MirrorStopKind.LogCut, (await _target.StopsAsync()).Kind);
        Assert.Equal(["a", "b", "c", "d", "e"], await ValuesAsync(0));
    }

    [Fact]
    public async Task A_batch_that_is_too_large_for_the_node_stops_only_its_partition()
    {
        await using var small = await StartAsync(new WorkLimits(256 << 20, Cores: 2));
        (_source.Second, _source.Log) = (new(At(0, new string('x', 6 << 20))), new(At(0, "a")));

        await small.MirrorAsync(_source);

        await UntilAsync(() => small.Mark![1].Stop is not null, "the stop");
        Assert.Matches(@"offset 0 has 12\d{6} bytes.* up to 8388608", small.Mark![1].Stop!.Text);
        await small.ReachesAsync(1);
        Assert.Equal(MirroredPartition.Sound, small.Mark![0]);
    }

    [Theory]
    [InlineData("old format", (int)MirrorStopKind.OldFormat)]
    [InlineData("checksum", (int)MirrorStopKind.BadBatch)]
    [InlineData("falling offset", (int)MirrorStopKind.BadBatch)]
    [InlineData("marker", (int)MirrorStopKind.BadBatch)]
    public async Task A_bad_batch_stops_the_partition_after_the_sound_ones(string fault, int kind)
    {
        var bad = fault switch
        {
            "old format" => [.. At(3, "x")[..16], 1, .. new byte[20]],
            "checksum" => [.. At(3, "x")[..^1], 77],
            "falling offset" => At(2, "x", "y"),
            _ => Changed(At(3, "x"), header => header with { Attributes = 0x30, ProducerId = Producer }),
        };
        _source.Log = new([.. _source.Log.Batches, bad]);

        await _target.MirrorAsync(_source);

        Assert.Equal((MirrorStopKind)kind, (await _target.StopsAsync()).Kind);
        await UntilAsync(() => _target.Figures?.Copied == 3, "the sound batches");
        Assert.Equal(["a", "b", "c"], await ValuesAsync(0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_marker_that_the_source_has_compacted_away_stops_the_partition(bool leavesHeader)
    {
        var open = Changed(At(0, "open"), h => h with { Attributes = 0x10, ProducerId = Producer, ProducerEpoch = 0 });
        var emptied = Changed(SourceBatches.EmptyBatch(new(1), new(2)), h =>
            h with
            {
                Attributes = 0x30,
                ProducerId = Producer,
            }
        );
        _source.Log = new(open) { LastStable = 0 };
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(1);

        _source.Log = leavesHeader ? new(emptied, At(2, "later")) : new(At(2, "later"));

        Assert.Equal(MirrorStopKind.MarkerLost, (await _target.StopsAsync()).Kind);
        Assert.Empty(await WireProducer.ReadCommittedAsync(_here, Topic));
    }

    [Fact]
    public async Task A_copy_that_may_have_missed_tombstones_says_so_and_goes_on()
    {
        _source.Log = new(At(0, "a"), At(4, "b"));
        await _target.MirrorAsync(_source, ("cleanup.policy", "compact"), ("delete.retention.ms", "0"));
        await _target.ReachesAsync(5);
        await _target.PauseAsync();
        Assert.Null(_target.Mark![0].Warning);

        _source.Log = new(At(4, "b"), At(9, "c"));
        await _target.ResumeAsync();

        await _target.ReachesAsync(10);
        await UntilAsync(() => _target.Mark![0].Warning is not null, "the warning");
        Assert.Contains("offsets from 5 on", _target.Mark![0].Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_source_that_judges_no_epochs_gets_a_warning_once_the_last_batch_is_gone()
    {
        _source.FetchVersion = 11;
        _source.Log = new(InEpoch(4, At(0, "a")), InEpoch(4, At(1, "b", "c")));
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);
        await _target.PauseAsync();
        _source.Log = new(InEpoch(4, At(0, "a")), InEpoch(5, At(3, "d")));
        await _target.ResumeAsync();

        await _target.ReachesAsync(4);
        await UntilAsync(() => _target.Mark![0].Warning is not null, "the warning");
        Assert.Equal(MirroredPartition.Unproven, _target.Mark![0].Warning);
    }

    [Theory]
    [InlineData("another cluster")]
    [InlineData("offers Fetch up to version 4")]
    [InlineData("has 2147483647 bytes")]
    [InlineData("malformed")]
    public async Task A_source_that_cannot_be_read_is_named_and_tried_again(string error)
    {
        (_source.Cluster, _source.FetchVersion, _source.RawAnswer) = error switch
        {
            "another cluster" => ("stranger", (short)12, null),
            "offers Fetch up to version 4" => (ScriptedSource.ClusterId, (short)4, null),
            "malformed" => (ScriptedSource.ClusterId, (short)12, [0, 0, 0, 3, 1, 2, 3]),
            _ => (ScriptedSource.ClusterId, (short)12, (byte[]?)[0x7F, 0xFF, 0xFF, 0xFF]),
        };
        await _target.MirrorAsync(_source);
        await _target.FailsAsync(error);
        Assert.Equal(0, _target.Partition.View.EndOffset.Value);

        (_source.Cluster, _source.FetchVersion, _source.RawAnswer) = (ScriptedSource.ClusterId, 12, null);

        await _target.ReachesAsync(3);
        Assert.Null(_target.Figures!.Error);
    }

    [Fact]
    public async Task A_source_that_hangs_inside_an_answer_holds_up_no_promotion()
    {
        await _target.MirrorAsync(_source);
        await _target.ReachesAsync(3);
        _source.RawAnswer = [0, 0x10, 0, 0, 1, 2, 3];
        await UntilAsync(() => _source.HasSentRawAnswer, "the broken answer");

        await _target.PromoteAsync();

        Assert.Equal(3, await _here.AppendAsync(Topic, Batches.Of("own")));
    }

    private static byte[] InEpoch(int epoch, byte[] batch) => Changed(batch, h => h with { LeaderEpoch = new(epoch) });

    private static byte[] At(long offset, params string[] values)
    {
        using var builder = new RecordBatchBuilder { BaseOffset = new Offset(offset) };
        foreach (var value in values)
        {
            builder.Append(RecentMs, Encoding.UTF8.GetBytes(value), Encoding.UTF8.GetBytes(value));
        }

        return builder.Build();
    }

    private static byte[] Changed(byte[] batch, Func<RecordBatchHeader, RecordBatchHeader> change)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        RecordBatchHeader.WriteWithCrc(batch, change(header));
        return batch;
    }

    /// <summary>Copies one value after the other, so that whatever the earlier answers cause has begun.</summary>
    private async Task FollowsAsync(params string[] values)
    {
        foreach (var value in values)
        {
            _source.Log = _source.Log with { Batches = [.. _source.Log.Batches, At(_source.Log.End, value)] };
            await _target.ReachesAsync(_source.Log.End);
        }
    }

    private async Task<List<string>> ValuesAsync(long from)
    {
        List<string> values = [];
        while (from < _target.Partition.View.HighWatermark.Value)
        {
            var fetched = await _here.FetchAsync(Words.Fetch(Topic, from));
            Assert.Equal((ErrorCode.None, true), (fetched.ErrorCode, fetched.Records!.Length > 0));
            values.AddRange(fetched.Values());
            for (
                var reader = new RecordBatchReader(((SequenceRecordsSource)fetched.Records).Records.First);
                reader.MoveNext();

            )
            {
                from = reader.Header.NextOffset.Value;
            }
        }

        return values;
    }
}
