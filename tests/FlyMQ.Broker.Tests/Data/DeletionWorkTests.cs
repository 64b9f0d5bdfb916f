using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The time that one DeleteRecords may take. Other large requests wait for it.</summary>
public sealed class DeletionWorkTests
{
    private readonly PartitionSet _partitions = new();
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Deletions_of_one_request_wait_for_the_disk_together()
    {
        const int count = 100;
        var begun = 0;
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Add(count, () =>
        {
            if (Interlocked.Increment(ref begun) == count)
            {
                all.SetResult();
            }

            return all.Task;
        });

        Assert.Equal(Enumerable.Range(0, count).Select(i => (i, ErrorCode.None, 1L)), await DeleteAsync(0, count));
    }

    [Fact]
    public async Task Request_that_deletes_for_long_is_answered_and_its_client_asks_again_for_the_rest()
    {
        const int count = 3000;
        Add(count, () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(4));
            return Task.CompletedTask;
        });

        var answers = await DeleteAsync(0, count);
        Assert.Equal([.. Enumerable.Repeat((ErrorCode.None, 1L), 2000), .. Enumerable.Repeat((ErrorCode.RequestTimedOut, -1L), 1000)], answers.Select(a => (a.Error, a.LowWatermark)));
        Assert.Equal(Enumerable.Range(2000, 1000), _partitions.All.Where(p => p.View.LogStartOffset.Value == 0).Select(p => p.Id.Partition).Order());
        Assert.All(await DeleteAsync(2000, 1000), a => Assert.Equal((ErrorCode.None, 1L), (a.Error, a.LowWatermark)));
    }

    /// <summary>Adds the partitions of a topic, with a record each.</summary>
    private void Add(int count, Func<Task> deleting)
    {
        var id = Guid.NewGuid();
        for (var i = 0; i < count; i++)
        {
            var scene = new Scene(log: new MemoryLog { Id = new TopicIdPartition(id, i), Advancing = deleting });
            scene.Appended(Scene.Batch());
            scene.Log.Flush();
            _partitions.Add(scene.Partition);
        }
    }

    private async Task<IEnumerable<(int Partition, ErrorCode Error, long LowWatermark)>> DeleteAsync(int first, int count)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 10_000,
            Topics = [new() { Name = "orders", Partitions = [.. Enumerable.Range(first, count).Select(i => new DeleteRecordsRequest.DeleteRecordsPartition { PartitionIndex = i, Offset = 1 })] }],
        };
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 2, "client", CancellationToken.None) { Clock = _time };
        var response = await new DeleteRecordsHandler(_partitions, new InMemoryMetadataQuorum(), NoAuditTrail.Instance).HandleAsync(request, context).AsTask().WaitAsync(TimeSpan.FromSeconds(10));
        return Assert.Single(response.Topics).Partitions.Select(p => (p.PartitionIndex, p.ErrorCode, p.LowWatermark));
    }
}
