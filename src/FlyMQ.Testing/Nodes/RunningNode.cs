using System.Buffers;
using System.Net;
using FlyMQ.Broker;
using FlyMQ.Broker.Requests;
using FlyMQ.Hosting.Composition;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Security;

namespace FlyMQ.Testing.Nodes;

/// <summary>A node from one start to the next stop.</summary>
/// <param name="user">Sends the library's own requests.</param>
internal sealed class RunningNode(BrokerHost host, Principal user) : IAsyncDisposable
{
    private const string ClientId = "flymq-testing";

    private readonly AdminBackend _backend = host.Kafka.NewAdminBackend();

    public BrokerHost Host => host;

    public int NodeId => _backend.Node.NodeId;

    public ClusterImage Image => _backend.Node.Metadata.Image;

    /// <summary>Sends a request without a socket, so it needs no login and meets no dropped connection.</summary>
    /// <exception cref="NotYetException">The node gave no answer.</exception>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(IRequestMessage<TRequest, TResponse> request, Wait wait)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var version = TRequest.Api.StableVersions.Max;
        var frame = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(frame, version, correlationId: 0, ClientId, request);
        var caller = new ClientInfo(0, ClientId, new IPEndPoint(IPAddress.Loopback, 0)) { Principal = user };
        var answer = await _backend.ServeAsync(caller, frame.WrittenMemory, wait.Token).WaitAsync(wait.Token);
        wait.Token.ThrowIfCancellationRequested();
        return answer.Length > 0
            ? Frame.ReadResponse<TResponse>(new ReadOnlySequence<byte>(answer), version, out _)
            : throw new NotYetException($"Node {NodeId} has not answered {TRequest.Api.Name}.");
    }

    public async ValueTask DisposeAsync()
    {
        await _backend.DisposeAsync();
        await host.DisposeAsync();
    }
}
