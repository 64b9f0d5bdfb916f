using System.Collections.Concurrent;
using System.Net;
using FlyMQ.Broker;
using FlyMQ.Broker.Requests;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security;

namespace FlyMQ.Admin.Nodes;

/// <summary>
/// Answers Kafka requests that other nodes send for the users of their admin API. The sender vouches for the user and
/// the address. This node checks the rights.
/// </summary>
internal sealed class ForwardedRequests(AdminBackend backend)
{
    private const int MaxCallers = 256;

    /// <summary>No connection has this port. It marks the address of a proxy whose client is not known.</summary>
    private const int PortOfProxy = 0;

    // A caller remembers its granted accesses, so that the trail has each once. A request takes its caller out.
    private readonly ConcurrentDictionary<(string User, string Remote), ClientInfo> _callers = new();

    public static ReadOnlyMemory<byte> Encode(ClientInfo caller, ReadOnlyMemory<byte> frame)
    {
        var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(caller.Principal.ToString());
        writer.Write((caller.IsProxy ? new IPEndPoint(caller.Remote.Address, PortOfProxy) : caller.Remote).ToString());
        writer.Write(caller.Listener);
        writer.Write(frame.Span);
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    public static (string User, string Remote, string Listener, Memory<byte> Frame) Decode(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        var (user, remote, listener) = (reader.ReadString(), reader.ReadString(), reader.ReadString());
        return (user, remote, listener, bytes.AsMemory((int)reader.BaseStream.Position));
    }

    public async ValueTask<ReadOnlyMemory<byte>> HandleAsync(ReadOnlyMemory<byte> request, NodeCaller node)
    {
        var (user, remote, listener, frame) = Decode(request.ToArray());
        if (!_callers.TryRemove((user, remote), out var caller))
        {
            var from = IPEndPoint.Parse(remote);
            caller = new ClientInfo(0, listener, from)
            {
                Principal = Principal.Parse(user),
                IsProxy = from.Port == PortOfProxy,
            };
        }

        var answer = await backend.ServeAsync(caller, frame, node.Abandoned);
        if (_callers.Count >= MaxCallers)
        {
            _callers.Clear();
        }

        _callers[(user, remote)] = caller;
        return answer;
    }
}
