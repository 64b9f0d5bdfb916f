using System.Buffers;
using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Tests.Dispatch;

public sealed class RequestSizeTests : IApiHandler<OffsetCommitRequest, OffsetCommitResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

    private RequestContext? _handled;
    private string? _clientIdInHandler;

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
        var frameBytes = Dispatch(request, "client");
        // Beside the partitions: their array, the topic, and the array of topics.
        Assert.Equal(frameBytes + ((partitions + 3) * 200), _handled!.MemoryBytes);
    }

    [Theory]
    [InlineData(1024, "", 1024)]
    [InlineData(short.MaxValue, "", 1024)]
    [InlineData(1023, "😀", 1023)]
    public void A_handler_begins_with_the_whole_client_id_and_the_request_keeps_its_beginning(int letters, string end, int kept)
    {
        var clientId = new string('c', letters) + end;

        Dispatch(new OffsetCommitRequest { GroupId = "g", MemberId = "" }, clientId);

        Assert.Equal((clientId, clientId[..kept]), (_clientIdInHandler, _handled!.ClientId));
    }

    public ValueTask<OffsetCommitResponse> HandleAsync(OffsetCommitRequest request, RequestContext context)
    {
        (_handled, _clientIdInHandler) = (context, context.ClientId);
        return new(new OffsetCommitResponse());
    }

    /// <returns>The bytes of the request.</returns>
    private long Dispatch(OffsetCommitRequest request, string clientId)
    {
        var written = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(written, 8, 1, clientId, request);
        var frame = new ReadOnlySequence<byte>(written.WrittenMemory[Frame.SizePrefix..]);
        var dispatcher = new RequestDispatcher(new ApiRegistry(TimeProvider.System, LatencyBuckets.Default).Add(this), AccessControl.AllowAll, TimeProvider.System);
        Assert.True(dispatcher.Start(frame, new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 0, turn: null, room: null, CancellationToken.None).Started.IsCompletedSuccessfully);
        return frame.Length;
    }
}
