using FlyMQ.Broker.Authorization;
using System.Buffers;
using System.Net;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Tests.Dispatch;

public sealed class RequestSizeTests : IApiHandler<OffsetCommitRequest, OffsetCommitResponse>
{
    public AccessNeeds Needs { get; } = AccessNeeds.Nothing(because: "This is a test.");

    private RequestContext? _handled;

    /// <summary>A partition with its offset has 16 bytes on the wire, and some objects in memory.</summary>
    [Fact]
    public void Memory_of_a_request_counts_the_objects_of_its_elements()
    {
        const int partitions = 10_000;
        var request = new OffsetCommitRequest
        {
            GroupId = "g", MemberId = "",
            Topics = [new() { Name = "orders", Partitions = [.. Enumerable.Range(0, partitions).Select(i => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = i })] }],
        };
        var written = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(written, 8, 1, "client", request);
        var frame = new ReadOnlySequence<byte>(written.WrittenMemory[Frame.SizePrefix..]);
        var dispatcher = new RequestDispatcher(new ApiRegistry(TimeProvider.System, LatencyBuckets.Default).Add(this), Door.Open, TimeProvider.System);
        Assert.True(dispatcher.Start(frame, new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 0, turn: null, CancellationToken.None).Started.IsCompletedSuccessfully);
        // Beside the partitions: their array, the topic, and the array of topics.
        Assert.Equal(frame.Length + ((partitions + 3) * 200), _handled!.MemoryBytes);
    }

    public ValueTask<OffsetCommitResponse> HandleAsync(OffsetCommitRequest request, RequestContext context)
    {
        _handled = context;
        return new(new OffsetCommitResponse());
    }
}
