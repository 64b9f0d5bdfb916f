using System.Buffers;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class OversizedBatchTests
{
    [Theory]
    [InlineData(5)]
    [InlineData(7)]
    [InlineData(11)]
    [InlineData(12)]
    public void The_beginning_of_an_answer_names_the_batch_in_each_version(short version)
    {
        var answer = new FetchResponse
        {
            Responses =
            [
                new() { Topic = "small", Partitions = [Data(0, bytes: 10)] },
                new() { Topic = "large", Partitions = [Data(1, bytes: 0), Data(2, bytes: 5000)] },
            ],
        };
        var (frame, api) = (new ArrayBufferWriter<byte>(), FetchRequest.Api);
        Frame.WriteResponse(frame, api, version, 0, answer, Frame.ResponseSize(api, version, answer));

        Assert.Equal(
            new OversizedBatch("large", Guid.Empty, 2, 5000),
            OversizedBatch.Find(frame.WrittenMemory[Frame.SizePrefix..1000], version, largestBatch: 100)
        );
    }

    private static FetchResponse.PartitionData Data(int partition, int bytes) =>
        new()
        {
            PartitionIndex = partition,
            AbortedTransactions = [new() { ProducerId = 5 }],
            Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(new byte[bytes])),
        };
}
