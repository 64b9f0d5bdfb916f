using System.Buffers;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Answers that go straight to a socket: fields and new records from memory, older records from their files.</summary>
public sealed class SocketWriterTests(TestBroker broker) : IClassFixture<TestBroker>
{
    // The broker stamps base offset and leader epoch, which lie before the magic byte.
    private const int Partitions = 5, BatchesEach = 40, MagicPosition = 16;

    // More than the sockets' buffers take: a client that comes late finds the broker in the middle of a file.
    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    public async Task An_answer_from_many_files_has_the_bytes_that_were_written(int lateMs)
    {
        await using var client = await broker.ConnectAsync();
        var topic = $"files-{lateMs}";
        await client.CreateAsync(topic, Partitions, ("segment.bytes", "1048576"));
        var random = new Random(lateMs);
        var written = new List<byte>[Partitions];
        for (var partition = 0; partition < Partitions; partition++)
        {
            written[partition] = [];
            for (var i = 0; i < BatchesEach; i++)
            {
                var value = new byte[random.Next(1, 120_000)];
                random.NextBytes(value);
                using var builder = new RecordBatchBuilder();
                var batch = builder.Append(Batches.NowMs(), null, value).Build();
                await client.AppendAsync(topic, batch, partition);
                written[partition].AddRange(batch[MagicPosition..]);
            }
        }

        var request = new FetchRequest
        {
            MaxBytes = int.MaxValue,
            Topics = [new() { Topic = topic, Partitions = [.. Enumerable.Range(0, Partitions).Select(p => new FetchRequest.FetchPartition { Partition = p, PartitionMaxBytes = int.MaxValue })] }],
        };
        for (var round = 0; round < 3; round++)
        {
            var asked = await client.SendAsync(request, 12);
            await Task.Delay(lateMs, TestContext.Current.CancellationToken);
            var answer = await client.ReceiveAsync<FetchResponse>(asked, 12);
            foreach (var partition in Assert.Single(answer.Responses).Partitions)
            {
                Assert.Equal(ErrorCode.None, partition.ErrorCode);
                var read = new List<byte>();
                foreach (var batch in new RecordBatchReader(((SequenceRecordsSource)partition.Records!).Records.ToArray()))
                {
                    read.AddRange(batch.Span[MagicPosition..]);
                }

                Assert.True(read.SequenceEqual(written[partition.PartitionIndex]), $"Partition {partition.PartitionIndex}: other bytes than were written.");
            }
        }
    }
}
