using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Queues.Tests.Brokers;

/// <summary>Answers the three requests with which a client begins, in the versions of Kafka 2.8. It has no other API.</summary>
internal sealed class OldBroker : IDisposable
{
    private static readonly Dictionary<ApiKey, short> Newest = new()
    {
        [ApiKey.ApiVersions] = 3,
        [ApiKey.Metadata] = 11,
        [ApiKey.FindCoordinator] = 3,
    };

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public OldBroker()
    {
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = AcceptAsync();
    }

    public int Port { get; }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync());
        }
    }

    // Any exception closes the connection, as a request that Kafka does not know would.
    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var prefix = new byte[Frame.SizePrefix];
        while (await stream.ReadAtLeastAsync(prefix, prefix.Length, throwOnEndOfStream: false) > 0)
        {
            var request = new byte[BinaryPrimitives.ReadInt32BigEndian(prefix)];
            await stream.ReadExactlyAsync(request);
            var key = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(request);
            var version = BinaryPrimitives.ReadInt16BigEndian(request.AsSpan(2));
            Assert.Equal(Newest[key], version);
            var (api, answer) = AnswerTo(key);
            var frame = new ArrayBufferWriter<byte>();
            Frame.WriteResponse(frame, api, version, 0, answer, Frame.ResponseSize(api, version, answer));
            await stream.WriteAsync(frame.WrittenMemory);
        }
    }

    private (ApiDescription, IResponseMessage) AnswerTo(ApiKey key)
    {
        var apis = Newest.Select(api => new ApiVersionsResponse.ApiVersion
        {
            ApiKey = api.Key,
            MaxVersion = api.Value,
        });
        var self = new MetadataResponse.MetadataResponseBroker { Host = "127.0.0.1", Port = Port };
        return key switch
        {
            ApiKey.ApiVersions => (ApiVersionsRequest.Api, new ApiVersionsResponse { ApiKeys = [.. apis] }),
            ApiKey.Metadata => (MetadataRequest.Api, new MetadataResponse { Brokers = [self] }),
            _ => (FindCoordinatorRequest.Api, new FindCoordinatorResponse { Host = self.Host, Port = Port }),
        };
    }
}
