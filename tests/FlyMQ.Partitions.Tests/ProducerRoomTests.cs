using System.Net;
using FlyMQ.Protocol;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>One client invented producer ids. Then partitions forgot the producers of others, and appended their retries again.</summary>
public sealed class ProducerRoomTests
{
    private static readonly ProducerOptions Options = new() { MaxProducers = 500, MaxProducersOfNode = 2000, SureProducers = 2 };
    private static readonly AppendOptions Hostile = From(1), Honest = From(2);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_flood_of_producers_is_refused_and_the_retries_of_others_are_still_known(bool inTheSamePartition)
    {
        var room = new ProducerRoom();
        var scene = new Scene(producers: Options, room: room);
        var early = Append(scene, 0, 50, Honest);
        var flooded = Enumerable.Range(0, 100).Select(i => i == 0 && inTheSamePartition ? scene : new Scene(producers: Options, room: room)).ToList();
        flooded.ForEach(partition => Flood(partition, Hostile));
        var late = Append(scene, 50, 50, Honest);

        var end = scene.Log.EndOffset;
        Assert.Equal([.. early, .. late], Append(scene, 0, 100, Honest));
        Assert.Equal(end, scene.Log.EndOffset);
        Assert.InRange(flooded.Sum(partition => partition.Partition.ActiveProducers), 2000, 2500);
    }

    /// <summary>Two million producers in one partition made snapshots of 124 MB, and gigabytes for DescribeProducers.</summary>
    [Fact]
    public void Many_addresses_fill_a_partition_to_twice_its_bound()
    {
        var scene = new Scene(producers: Options);
        FloodFromMany(scene);
        Assert.Equal(2 * Options.MaxProducers, scene.Partition.ActiveProducers);
    }

    [Fact]
    public void Many_addresses_that_fill_some_partitions_leave_room_for_small_ones()
    {
        var room = new ProducerRoom();
        var flooded = Enumerable.Range(0, 10).Select(_ => new Scene(producers: Options, room: room)).ToList();
        flooded.ForEach(FloodFromMany);
        Assert.InRange(flooded.Sum(scene => scene.Partition.ActiveProducers), 3000, 3200);
        Append(new Scene(producers: Options, room: room), 0, 20, Honest);
    }

    [Fact]
    public void Many_addresses_fill_the_node_to_twice_its_bound_and_each_partition_keeps_its_sure_room()
    {
        var room = new ProducerRoom();
        var flooded = Enumerable.Range(0, 100).Select(_ => new Scene(producers: Options, room: room)).ToList();
        flooded.ForEach(FloodFromMany);
        Assert.InRange(flooded.Sum(scene => scene.Partition.ActiveProducers - Options.SureProducers), 3800, 4000);
        Assert.Equal(Options.SureProducers, Flood(new Scene(producers: Options, room: room), From(3)));
    }

    [Fact]
    public void The_caller_learns_that_a_refused_batch_could_not_be_remembered()
    {
        var scene = new Scene(producers: Options);
        Flood(scene, Hostile);
        Assert.True(scene.Refused(ErrorCode.RequestTimedOut, Batch(1), Hostile).IsUnremembered);
        Assert.Equal(2, scene.Partition.ProducerFigures.WithoutRoom);

        Assert.True(scene.Partition.PutOff(new(Batch(1)), Hostile.Network).IsUnremembered);
        Assert.False(scene.Partition.PutOff(new(Batch(1)), Honest.Network).IsUnremembered);
    }

    [Fact]
    public void Producers_whose_batches_are_all_refused_count_in_the_share_too()
    {
        var scene = new Scene(producers: Options);
        scene.Log.Fault = LogFault.StorageFull;
        var unremembered = Enumerable.Range(0, 1000).Count(id => scene.Append(Batch(id), Hostile).IsUnremembered);
        Assert.InRange(scene.Partition.ActiveProducers, 500, 750);
        Assert.Equal(1000 - scene.Partition.ActiveProducers, unremembered);
    }

    [Fact]
    public void Producers_that_are_only_awaited_put_snapshots_off_like_others()
    {
        var scene = new Scene();
        scene.Log.Fault = LogFault.StorageFull;
        Assert.Equal(1000, Enumerable.Range(0, 1000).Count(id => scene.Append(Batch(id)).Error != ErrorCode.None));
        scene.Log.Fault = LogFault.None;
        for (var i = 0; i < 100; i++)
        {
            scene.Log.StartsSegment = true;
            scene.Appended(Batch(5000, sequence: i));
        }

        Assert.Empty(scene.Log.Snapshots);
    }

    [Fact]
    public void A_crowded_partition_forgets_the_producers_that_have_been_silent_longest_and_no_active_one()
    {
        var scene = new Scene(producers: new ProducerOptions { MaxProducers = 3 });
        Append(scene, 1, 3, Honest);
        scene.Time.Advance(Options.RetryTime - TimeSpan.FromMilliseconds(1));
        scene.Appended(Batch(1, sequence: 1), Honest);
        Append(scene, 4, 2, Scene.All);
        Assert.Equal([1, 2, 3, 4, 5], Known(scene));

        scene.Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([1, 4, 5], Known(scene));
        scene.Time.Advance(Options.RetryTime);
        Assert.Equal([4, 5], Known(scene));
    }

    [Fact]
    public void An_idle_partition_gives_its_room_back_and_a_start_does_not_take_it_again()
    {
        var room = new ProducerRoom();
        var idle = Enumerable.Range(0, 5).Select(_ => new Scene(producers: Options, room: room)).ToList();
        idle.ForEach(scene => Flood(scene, Hostile));
        var next = new Scene(producers: Options, room: room);
        Assert.Equal(Options.SureProducers, Flood(next, Hostile));

        idle[0].Time.Advance(Options.RetryTime);
        idle[0].Partition.ExpireProducers();
        Assert.InRange(Flood(next, Hostile), 1, 500);

        idle[0].Log.Flush();
        Assert.InRange(new Scene(log: idle[0].Log.Reopen(), time: idle[0].Time, producers: Options).Partition.ActiveProducers, 1, Options.MaxProducers);
    }

    [Fact]
    public void Closed_partitions_give_back_all_room_and_shares()
    {
        var room = new ProducerRoom();
        var counts = Enumerable.Range(0, 3).Select(_ =>
        {
            var scene = new Scene(producers: Options, room: room);
            var count = Flood(scene, Hostile);
            scene.Partition.Close();
            return count;
        });
        Assert.InRange(Assert.Single(counts.Distinct()), 501, 750);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_start_forgets_no_active_producer_however_full_the_node_is(bool wasClean)
    {
        var before = new Scene(producers: Options);
        var offsets = Append(before, 0, 510, Honest);
        before.Log.Flush();
        if (wasClean)
        {
            before.Partition.Close();
        }

        var room = new ProducerRoom();
        for (var partition = 0; partition < 100; partition++)
        {
            FloodFromMany(new Scene(producers: Options, room: room));
        }

        var after = new Scene(log: before.Log.Reopen(), time: before.Time, producers: Options, room: room);
        Assert.Equal(offsets, Append(after, 0, 510, Honest));
    }

    [Fact]
    public void A_start_after_a_crash_brings_back_few_of_the_producers_that_were_forgotten()
    {
        var scene = new Scene(producers: Options);
        for (var round = 0; round < 20; round++)
        {
            Append(scene, round * 500, 500, Honest);
            scene.Time.Advance(Options.RetryTime);
        }

        scene.Log.Flush();
        Assert.InRange(new Scene(log: scene.Log.Reopen(), time: scene.Time, producers: Options).Partition.ActiveProducers, 400, 700);
    }

    /// <summary>A start took every producer in the log, however many there were. When they did not fit, no start succeeded.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_start_keeps_the_newest_producers_of_a_log_that_has_too_many_and_says_so(bool hasSnapshot)
    {
        const int written = 9000, kept = 8002;
        var (larger, second) = (new Scene(), new Scene());
        var offsets = Append(larger, 0, written, Honest);
        Append(second, 0, 5, Honest);
        larger.Log.Flush();
        second.Log.Flush();
        if (hasSnapshot)
        {
            larger.Partition.Close();
        }

        var (room, warnings) = (new ProducerRoom(), new LoggedLines());

        var smaller = new Scene(log: larger.Log.Reopen(), time: larger.Time, producers: Options, room: room, logger: warnings);

        Assert.Equal(Enumerable.Range(written - kept, kept), Known(smaller));
        Assert.Equal(offsets[^kept..], Append(smaller, written - kept, kept, Honest));
        Assert.Contains("forgets the 998 oldest", Assert.Single(warnings), StringComparison.Ordinal);
        Assert.Equal([3, 4], Known(new Scene(log: second.Log.Reopen(), time: second.Time, producers: Options, room: room)));
    }

    private static AppendOptions From(int host) => Scene.All with { Network = new IPAddress([10, 0, 0, (byte)host]) };

    private static byte[] Batch(long producer, int sequence = 0) => Scene.Batch(producer: producer, epoch: 0, sequence: sequence);

    private static List<long> Append(Scene scene, int first, int producers, AppendOptions from) => [.. Enumerable.Range(first, producers).Select(id => scene.Appended(Batch(id), from).Value)];

    /// <summary>Invents producers until one is refused, and returns how many were accepted.</summary>
    private static int Flood(Scene scene, AppendOptions from)
    {
        var ids = 1000 + scene.Log.EndOffset.Value;
        return Enumerable.Range(0, 10_000).TakeWhile(i => scene.Append(Batch(ids + i), from).Error == ErrorCode.None).Count();
    }

    private static void FloodFromMany(Scene scene)
    {
        for (var host = 3; host < 250; host++)
        {
            Flood(scene, From(host));
        }
    }

    private static IEnumerable<int> Known(Scene scene) => scene.Partition.Producers().Select(producer => (int)producer.ProducerId).Order();
}
