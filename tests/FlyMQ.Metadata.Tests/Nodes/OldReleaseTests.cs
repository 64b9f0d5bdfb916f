using System.Net;
using System.Net.Sockets;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Metadata.Tests.Nodes;

/// <summary>The test speaks for node 2, which runs an earlier release. Node 1 does not know the cluster's level yet.</summary>
public sealed class OldReleaseTests : IAsyncDisposable
{
    private const string Refusal =
        "node 2 runs a release before 0.2.0, and node 1 cannot run beside it. Stop all nodes and upgrade them together, "
        + "or upgrade one by one to 0.2.0 first and run \"flymq-cli cluster finalize\"";

    private readonly IPEndPoint _own = FreePort.Next(),
        _other = FreePort.Next();
    private readonly LoggedLines _log = new();
    private readonly SocketNodeNetwork _network;
    private readonly NodeHello _hello;

    public OldReleaseTests()
    {
        var nodes = new Dictionary<int, EndPoint> { [1] = _own, [2] = _other };
        _network = new SocketNodeNetwork(1, nodes, _own, tls: null, TimeProvider.System, _log);
        _hello = NodeHello.Of(2, nodes) with { Address = $"{_other}" };
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Theory, InlineData(0), InlineData(34)]
    public async Task A_caller_before_0_2_0_is_told_why_it_is_refused_and_is_logged_once_until_its_upgrade(short level)
    {
        Assert.Equal(Refusal, await CallAsync(level));
        Assert.Equal(Refusal, await CallAsync(level));
        Assert.Equal([$"A node is refused: {Refusal}"], _log);

        Assert.Null(await CallAsync(level: 35));
        Assert.Equal(Refusal, await CallAsync(level));
        Assert.Equal(2, _log.Count);
    }

    [Fact]
    public async Task A_callee_before_0_2_0_gets_no_request()
    {
        using var listener = new TcpListener(_other);
        listener.Start();
        var asking = NodeVersions.TooOldAsync(_network, TimeProvider.System, Cancellation);

        using var link = new NodeLink(await listener.AcceptSocketAsync(Cancellation));
        await NodeHello.ReadAsync(link, Cancellation);
        await (_hello with { MetadataVersion = 34 }).WriteAsync(link, Cancellation);

        Assert.Equal(Refusal, await asking);
        Assert.Equal([$"A node is refused: {Refusal}"], _log);
        await Assert.ThrowsAnyAsync<IOException>(async () => await link.ReadAsync(NodeHello.MaxBytes, Cancellation));
    }

    /// <returns>The refusal in the answer.</returns>
    private async Task<string?> CallAsync(short level)
    {
        using var socket = new Socket(_own.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_own, Cancellation);
        using var link = new NodeLink(socket);
        await (_hello with { MetadataVersion = level }).WriteAsync(link, Cancellation);
        return (await NodeHello.ReadAsync(link, Cancellation)).Refusal;
    }
}
