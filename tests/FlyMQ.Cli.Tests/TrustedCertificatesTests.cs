using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Cli.Tests;

public sealed class TrustedCertificatesTests(ToolStores stores) : IClassFixture<ToolStores>
{
    [Theory]
    [InlineData("root", "ec", "ec", true)]
    [InlineData("middle", "ec", "ec", true)]
    [InlineData("ec", "ec", "ec", true)]
    [InlineData("middle", "ec", "elsewhere", false)]
    [InlineData("other", "ec", "ec", false)]
    [InlineData("rsa", "ec", "ec", false)]
    [InlineData("middle", "stranger", "stranger", false)]
    public async Task As_in_Java_any_link_of_a_brokers_chain_may_be_the_trusted_one(
        string trusted,
        string shown,
        string host,
        bool isAccepted
    )
    {
        stores.NeedOpenSsl();
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var serving = ServeAsync(listener, shown, cancellation);
        using var connection = new TcpClient();
        await connection.ConnectAsync((IPEndPoint)listener.LocalEndpoint, cancellation);
        var client = new TlsClient([X509Certificate2.CreateFromPem(stores.TextOf($"{trusted}.pem"))], own: null);

        var error = await Record.ExceptionAsync(async () =>
        {
            await using var stream = await client.HandshakeAsync(connection.GetStream(), new(host, 1), cancellation);
        });

        Assert.Equal(isAccepted ? null : typeof(RefusedException), error?.GetType());
        await serving;
    }

    private async Task ServeAsync(TcpListener listener, string name, CancellationToken cancellation)
    {
        using var own = X509Certificate2.CreateFromPem(stores.TextOf($"{name}.pem"), stores.TextOf($"{name}.key"));
        using var middle = X509Certificate2.CreateFromPem(stores.TextOf("middle.pem"));
        using var connection = await listener.AcceptTcpClientAsync(cancellation);
        await using var stream = new SslStream(connection.GetStream());
        try
        {
            var context = SslStreamCertificateContext.Create(own, [middle], offline: true);
            await stream.AuthenticateAsServerAsync(new() { ServerCertificateContext = context }, cancellation);
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
            // The client has made up its mind, and left.
        }
    }
}
