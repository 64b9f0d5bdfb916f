using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>
/// A producer that the partition does not know may begin at any sequence. When its first batch is refused and will be sent again, the batches after it have to wait. Otherwise the client
/// would hear that a later batch is stored, and take the first one for a duplicate.
/// </summary>
public sealed class RefusedBatchTests
{
    private const int First = 40;

    public static TheoryData<string, ErrorCode> Reasons => new()
    {
        { "the disk is full", ErrorCode.KafkaStorageError },
        { "files are lacking", ErrorCode.KafkaStorageError },
        { "replicas are lacking", ErrorCode.NotEnoughReplicas },
        { "nobody leads", ErrorCode.NotLeaderOrFollower },
        { "the bytes were damaged on their way", ErrorCode.CorruptMessage },
        { "the request has cost enough", ErrorCode.RequestTimedOut },
    };

    [Theory]
    [MemberData(nameof(Reasons))]
    public void Later_batches_wait_until_the_first_one_of_a_new_producer_is_sent_again(string reason, ErrorCode error)
    {
        var scene = new Scene(leads: reason != "nobody leads");
        var (first, second, options) = (Batch(First, records: 3), Batch(First + 3), Scene.All);
        var sent = first.ToArray();
        switch (reason)
        {
            case "the disk is full":
                scene.Log.Fault = LogFault.StorageFull;
                break;
            case "files are lacking":
                scene.Log.Fault = LogFault.TooManyOpenFiles;
                break;
            case "replicas are lacking":
                scene.Partition.Replicas = new ReplicaCounts(0, 1);
                break;
            case "the bytes were damaged on their way":
                sent[^1]++;
                break;
            case "the request has cost enough":
                (first, options) = (Zeros(First, records: 3), options with { MaxExcessBytes = 0 });
                sent = first;
                break;
        }

        scene.Refused(error, sent, options);
        scene.Refused(error, sent, options);
        scene.Log.Fault = LogFault.None;
        scene.Partition.Replicas = ReplicaCounts.Single;
        scene.Partition.Lead(new LeaderEpoch(1));

        scene.Refused(error == ErrorCode.CorruptMessage ? ErrorCode.OutOfOrderSequenceNumber : error, second);
        Assert.Equal(0, scene.Appended(first).Value);
        Assert.Equal(3, scene.Appended(second).Value);
        Assert.Equal(0, scene.Appended(first).Value);
    }

    [Fact]
    public void Client_that_gives_a_batch_up_goes_on_with_a_new_epoch()
    {
        var scene = RefusedOnce();
        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(First + 1, epoch: 1));
        scene.Appended(Batch(0, epoch: 1));
        scene.Refused(ErrorCode.InvalidProducerEpoch, Batch(First));
    }

    // Its client does not send it again, and some go on with the next sequence. An unknown producer may.
    [Fact]
    public void Batch_that_is_refused_for_good_in_the_end_is_not_waited_for()
    {
        var scene = RefusedOnce();
        scene.Partition.Rules = new PartitionRules { MaxMessageBytes = 10 };
        scene.Refused(ErrorCode.MessageTooLarge, Batch(First));
        scene.Partition.Rules = new PartitionRules();
        scene.Appended(Batch(First + 1));
    }

    // A Java client whose retries are used up goes on with the next sequence, and sends that batch again when it is refused.
    [Fact]
    public void Batch_that_the_client_has_given_up_is_not_waited_for()
    {
        var scene = RefusedOnce();
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First + 1));
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First + 2));
        Assert.Equal(0, scene.Appended(Batch(First + 1)).Value);
        Assert.Equal(1, scene.Appended(Batch(First + 2)).Value);
    }

    // The client sends all of them again, in their order, and the disk is still full for the first one.
    [Fact]
    public void Batch_that_is_refused_again_before_the_later_ones_come_again_is_still_waited_for()
    {
        var scene = RefusedOnce();
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First + 1));
        scene.Log.Fault = LogFault.StorageFull;
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First));
        scene.Log.Fault = LogFault.None;
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First + 1));
        Assert.Equal(0, scene.Appended(Batch(First)).Value);
        Assert.Equal(1, scene.Appended(Batch(First + 1)).Value);
    }

    /// <summary>OUT_OF_ORDER_SEQUENCE_NUMBER makes librdkafka begin a new epoch. It then repeats the unanswered batches of all its partitions, and they were stored twice.</summary>
    [Theory]
    [InlineData(0, First + 1)]
    [InlineData(1, 0)]
    public void The_batches_in_flight_behind_a_refused_one_get_its_error(short epoch, int sequence)
    {
        var scene = new Scene();
        scene.Appended(Batch(First));
        var inFlight = Enumerable.Range(sequence, 5).Select(i => Batch(i, epoch: epoch)).ToList();
        for (var attempt = 0; attempt < 3; attempt++)
        {
            scene.Log.Fault = LogFault.StorageFull;
            foreach (var batch in inFlight)
            {
                scene.Refused(ErrorCode.KafkaStorageError, batch);
                scene.Log.Fault = LogFault.None;
            }
        }

        Assert.Equal([1, 2, 3, 4, 5], inFlight.Select(batch => scene.Appended(batch).Value));
        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(sequence + 6, epoch: epoch));
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(2, 3, 3, 3, 3, 3)]
    [InlineData(2, 3, 4, 5, 6, 7)]
    public void A_known_producer_that_gives_a_refused_batch_up_hears_of_the_gap(params int[] later)
    {
        var scene = new Scene();
        scene.Appended(Batch(0));
        scene.Partition.PutOff(new(Batch(1)));

        Assert.All(later[..^1], sequence => scene.Refused(ErrorCode.RequestTimedOut, Batch(sequence)));

        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(later[^1]));
    }

    /// <summary>The producer expired between two batches in flight. The later one was stored, and librdkafka reported the earlier one as delivered.</summary>
    [Fact]
    public void A_refused_batch_keeps_its_producer_from_expiring()
    {
        var scene = new Scene(producers: new ProducerOptions { Expiration = TimeSpan.FromHours(1) });
        scene.Appended(Batch(0));
        scene.Appended(Batch(0, producer: 8));
        scene.Time.Advance(TimeSpan.FromMinutes(59));
        scene.Partition.PutOff(new(Batch(1)));
        scene.Time.Advance(TimeSpan.FromMinutes(1));

        scene.Refused(ErrorCode.RequestTimedOut, Batch(2));

        Assert.Equal([7], scene.Partition.Producers().Select(producer => producer.ProducerId));
        Assert.Equal((2, 3), (scene.Appended(Batch(1)).Value, scene.Appended(Batch(2)).Value));
    }

    // The partition may never have seen the first attempt of the earlier batch.
    [Theory]
    [InlineData(First, First + 1)]
    [InlineData(int.MaxValue, 0)]
    public void An_earlier_batch_of_an_unknown_producer_takes_the_place_of_the_awaited_one(int earlier, int later)
    {
        var scene = new Scene();
        scene.Partition.PutOff(new(Batch(later)));
        scene.Partition.PutOff(new(Batch(earlier)));

        scene.Refused(ErrorCode.RequestTimedOut, Batch(later));

        Assert.Equal((0, 1), (scene.Appended(Batch(earlier)).Value, scene.Appended(Batch(later)).Value));
    }

    [Fact]
    public void Known_producers_go_on_where_their_records_end()
    {
        var scene = new Scene();
        scene.Appended(Batch(First));
        scene.Log.Fault = LogFault.StorageFull;
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First + 1));
        scene.Refused(ErrorCode.KafkaStorageError, Batch(0, epoch: 1));
        scene.Log.Fault = LogFault.None;
        Assert.Equal(0, scene.Appended(Batch(First)).Value);
        Assert.Equal(1, scene.Appended(Batch(First + 1)).Value);
        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(1, epoch: 1));
        scene.Appended(Batch(0, epoch: 1));
    }

    [Fact]
    public void Refused_producers_are_forgotten_like_others_and_are_in_no_snapshot()
    {
        var scene = new Scene(producers: new ProducerOptions { Expiration = TimeSpan.FromHours(1) });
        scene.Log.Fault = LogFault.StorageFull;
        for (var id = 1; id <= 5; id++)
        {
            scene.Refused(ErrorCode.KafkaStorageError, Batch(First, producer: id));
        }

        Assert.Equal([1, 2, 3, 4, 5], scene.Partition.Producers().Select(producer => producer.ProducerId).Order());
        scene.Time.Advance(TimeSpan.FromMinutes(59));
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First, producer: 5));
        scene.Time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal([5], scene.Partition.Producers().Select(producer => producer.ProducerId));

        scene.Log.Fault = LogFault.None;
        scene.Appended(Batch(0, producer: 6));
        scene.Partition.Close();
        Assert.Equal([6], Assert.Single(scene.Log.Snapshots).Producers.Select(producer => producer.ProducerId));
    }

    private static Scene RefusedOnce()
    {
        var scene = new Scene();
        scene.Log.Fault = LogFault.StorageFull;
        scene.Refused(ErrorCode.KafkaStorageError, Batch(First));
        scene.Log.Fault = LogFault.None;
        return scene;
    }

    private static byte[] Batch(int sequence, int records = 1, short epoch = 0, long producer = 7) => Scene.Batch(records, producer: producer, epoch: epoch, sequence: sequence);

    private static byte[] Zeros(int sequence, int records)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd, ProducerId = 7, ProducerEpoch = 0, BaseSequence = sequence };
        for (var i = 0; i < records; i++)
        {
            builder.Append(Scene.Start, null, new byte[1 << 20]);
        }

        return builder.Build();
    }
}
