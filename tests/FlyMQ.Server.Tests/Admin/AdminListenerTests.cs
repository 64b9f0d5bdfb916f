using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Admin.Api;
using FlyMQ.Broker.Network;
using FlyMQ.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin;

public sealed class AdminListenerTests
{
    [Fact]
    public async Task The_HTTP_server_starts_with_the_first_connection()
    {
        await using var listener = Listener(0);
        listener.Open();
        Assert.False(listener.HasServer);
        using var client = new TcpClient();
        await client.ConnectAsync(listener.Bound!, TestContext.Current.CancellationToken);
        // Ends with an error, because this test has no broker that would take the client.
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], TestContext.Current.CancellationToken));
        Assert.True(listener.HasServer);
    }

    [Fact]
    public async Task A_port_that_is_taken_is_no_reason_to_fail()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        await using var listener = Listener(((IPEndPoint)other.LocalEndpoint).Port);
        Assert.Null(listener.Bound);
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("Bearer abc", null)]
    [InlineData("Basic !", null)]
    [InlineData("Basic", null)]
    [InlineData("admin", null)]
    [InlineData("admin:", "admin|")]
    [InlineData("admin:a:b ü", "admin|a:b ü")]
    public void Name_and_password_are_read_from_the_header(string? header, string? read)
    {
        var isPair = header?.StartsWith("admin", StringComparison.Ordinal) ?? false;
        var credentials = BasicCredentials.Read(isPair ? "basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(header!)) : header);
        Assert.Equal(read, credentials is { } c ? $"{c.User}|{Encoding.UTF8.GetString(c.Password.Span)}" : null);
    }

    private static AdminListener Listener(int port) => new(
        new ListenAddress("127.0.0.1", port), new AdminApi(_ => throw new InvalidOperationException("There is no broker."), new(), new AdminCounts(), TimeProvider.System, NullLoggerFactory.Instance), tls: null, SoundJobs.On(TimeProvider.System), NullLoggerFactory.Instance);
}
