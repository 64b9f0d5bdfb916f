using System.Buffers.Binary;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Records;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class BatchRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;

    [Fact]
    public async Task A_batch_comes_back_as_it_was_sent()
    {
        await shared.CreateAsync("batched", 2);
        var batch = NewBatch();
        var (status, answer) = await PostAsync("batched", [0, 0, 0, 1, .. batch, 0, 0, 0, 1, .. batch]);
        Assert.Equal(200, status);
        Assert.Equal(
            [new(1, 0), new(1, 2)],
            JsonSerializer.Deserialize(answer, AdminBodies.Default.ProducedBatches)!.Batches
        );

        var (first, _) = await GetAsync("batched/batches?partition=1&from=-1&until=latest");
        Assert.Equal([new PartitionBatches(1, Next: 3, End: 4, Bytes: 0, Until: 4)], first.Partitions);
        var (index, bytes) = await GetAsync($"batched/batches?at=1:3,0:0&topic_id={first.TopicId}");
        Assert.Equal([new(1, 4, 4, batch.Length), new(0, 0, 0, 0)], index.Partitions);
        Assert.Equal(batch[RecordBatchHeader.CrcCoverageStart..], bytes[RecordBatchHeader.CrcCoverageStart..]);
    }

    [Fact]
    public async Task A_malformed_request_is_refused_and_writes_nothing()
    {
        await shared.CreateAsync("unbatched", 1);
        var batch = NewBatch();
        foreach (
            var (body, status, reason) in new (byte[], int, string)[]
            {
                ([0, 0, 0, 0, .. batch, 0, 0], 400, "Batch 2 is cut off"),
                ([0, 0, 0, 0, .. batch[..^1]], 400, "Batch 1 is cut off"),
                ([0, 0, 0, 0, .. batch, 0, 0, 0, 1, .. batch], 404, "no partition 1"),
                ([0, 0, 0, 0, .. batch[..^1], 1], 200, "\"offset\":null,\"error\""),
            }
        )
        {
            var answer = await PostAsync("unbatched", body);
            Assert.Contains(reason, answer.Text, StringComparison.Ordinal);
            Assert.Equal(status, answer.Status);
        }

        Assert.Empty((await _api.GetAsync<RecordPage>("topics/unbatched/records")).Records);
        await _api.RefusesAsync("POST topics/unbatched/batches", "{}", 415, "application/octet-stream");
        await _api.RefusesAsync("GET topics/unbatched/batches?at=0:0,0:1", null, 400, "repeats a partition");
        await _api.RefusesAsync("GET topics/unbatched/batches?at=1:0", null, 404, "no partition 1");
        await _api.RefusesAsync("GET topics/unbatched/batches?at=0:0&from=1", null, 400, "goes with none");
        await _api.RefusesAsync("GET topics/unbatched/batches?at=0:0&topic_id=other", null, 400, "created anew");
    }

    private static byte[] NewBatch()
    {
        using var builder = new RecordBatchBuilder();
        return builder.Append(SharedBroker.Epoch, [1], [2]).Append(SharedBroker.Epoch, [3], [4]).Build();
    }

    private async Task<(int Status, string Text)> PostAsync(string topic, byte[] body)
    {
        using var content = new ByteArrayContent(body) { Headers = { ContentType = new("application/octet-stream") } };
        using var answer = await _api.Http.PostAsync($"topics/{topic}/batches", content);
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    private async Task<(BatchIndex Index, byte[] Batches)> GetAsync(string path)
    {
        var body = await _api.Http.GetByteArrayAsync($"topics/{path}");
        var end = sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(body);
        return (
            JsonSerializer.Deserialize(body.AsSpan(sizeof(int)..end), AdminBodies.Default.BatchIndex)!,
            body[end..]
        );
    }
}
