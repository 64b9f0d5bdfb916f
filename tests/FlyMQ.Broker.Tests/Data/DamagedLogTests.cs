using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>Requests for several partitions, one of which has a damaged log.</summary>
public sealed class DamagedLogTests
{
    [Fact]
    public async Task ListOffsets_answers_the_partitions_beside_a_damaged_log()
    {
        const int damaged = 1;
        var topicId = Guid.NewGuid();
        var all = new PartitionSet();
        for (var i = 0; i < 3; i++)
        {
            var scene = new Scene(log: new MemoryLog { Id = new TopicIdPartition(topicId, i), Searching = i == damaged ? () => throw new CorruptRecordException(RecordBatchFault.ChecksumMismatch) : null });
            scene.Appended(Scene.Batch(timestampMs: Scene.Start - 1));
            scene.Appended(Scene.Batch(timestampMs: Scene.Start + i));
            scene.Log.Flush();
            all.Add(scene.Partition);
        }

        var request = new ListOffsetsRequest
        {
            Topics = [new() { Name = "orders", Partitions = [.. Enumerable.Range(0, 3).Select(i => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = i, CurrentLeaderEpoch = -1, Timestamp = Scene.Start })] }],
        };
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 7, "client", CancellationToken.None);
        var answers = (await new ListOffsetsHandler(all, new HeavyWork()).HandleAsync(request, context)).Topics[0].Partitions;
        Assert.Equal(
            [(0, ErrorCode.None, 1L, Scene.Start), (damaged, ErrorCode.KafkaStorageError, -1L, -1L), (2, ErrorCode.None, 1L, Scene.Start + 2)],
            answers.Select(a => (a.PartitionIndex, a.ErrorCode, a.Offset, a.Timestamp)));
    }
}
