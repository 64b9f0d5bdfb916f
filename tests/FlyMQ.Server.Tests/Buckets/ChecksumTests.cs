using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Server.Commands;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Stores;
using FlyMQ.Tiering;
using FlyMQ.Tiering.S3;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>Every upload has a checksum that its store checks. <see cref="FolderStoreTests"/> has the case of a folder.</summary>
public sealed class ChecksumTests
{
    /// <summary>No header has this byte, so the proxy finds it only in an object.</summary>
    private const byte Flipped = 0xFF;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, Trait("needs", "processes"), Trait("long", "tiering")]
    [InlineData("minio"), InlineData("garage"), InlineData("azurite")]
    public async Task A_bit_that_flips_behind_TLS_fails_the_upload(string kind)
    {
        await using var server = await LocalStore.StartAsync(kind);
        using var certificates = new TestCertificates();
        var file = certificates.Issue("proxy.pem", "CN=localhost", TimeSpan.FromDays(1));
        using var certificate = X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file));
        using var proxy = new TcpListener(IPAddress.Loopback, 0);
        proxy.Start();
        _ = PassAllOnAsync(proxy, certificate, server.Endpoint.Port);
        var options = RealStoreTests.OptionsOf(server);
        var bucket = options.Bucket with
        {
            Endpoint = new Uri($"https://{proxy.LocalEndpoint}{options.Bucket.Endpoint!.AbsolutePath}"),
            CertificateFile = certificates.AuthorityFile,
        };
        using var store = Stores.Open(options with { Bucket = bucket }, TimeProvider.System);
        var content = new byte[1 << 20];
        content[^1000] = Flipped;

        var first = await Assert.ThrowsAsync<ObjectStoreException>(() => store.PutAsync("first", content, Ending));
        await store.PutAsync("whole", new byte[content.Length], Ending);
        var later = await Assert.ThrowsAsync<ObjectStoreException>(() => store.PutAsync("later", content, Ending));

        Assert.Equal((ObjectFault.Unreachable, ObjectFault.Unreachable), (first.Fault, later.Fault));
        Assert.Equal("whole", Assert.Single((await store.ListAsync("", after: null, Ending)).Objects).Key);
    }

    // The sums are those of "123456789", which catalogues of checksums list.
    [Theory]
    [InlineData("checks", "4waSgw==", "4waSgw==")]
    [InlineData("ignores", "4waSgw==", "JfnnlDI7RTiF9RgfG2JNCw==", "JfnnlDI7RTiF9RgfG2JNCw==")]
    [InlineData("refuses", "4waSgw==", "JfnnlDI7RTiF9RgfG2JNCw==", "JfnnlDI7RTiF9RgfG2JNCw==")]
    public async Task A_store_that_does_not_check_CRC_32C_gets_MD5_from_then_on(string manner, params string[] sums)
    {
        const string CrcHeader = "x-amz-checksum-crc32c";
        var endpoint = new Uri($"http://127.0.0.1:{FreePorts.Take(1)}/");
        using var server = new HttpListener { Prefixes = { endpoint.AbsoluteUri } };
        ConcurrentQueue<string?> sent = new();
        server.Start();
        _ = AnswerAllAsync();
        using var store = new S3Store(
            new()
            {
                Name = "records",
                Endpoint = endpoint,
                AccessKeyId = "id",
                SecretAccessKey = "secret",
            },
            TimeProvider.System
        );

        await store.PutAsync("first", "123456789"u8.ToArray(), Ending);
        await store.PutAsync("second", "123456789"u8.ToArray(), Ending);

        Assert.Equal(sums, sent);

        async Task AnswerAllAsync()
        {
            while (true)
            {
                var call = await server.GetContextAsync();
                await call.Request.InputStream.CopyToAsync(Stream.Null, Ending);
                var crc = call.Request.Headers[CrcHeader];
                sent.Enqueue(crc ?? call.Request.Headers["Content-MD5"]);
                call.Response.StatusCode = manner == "refuses" && crc is not null ? 400 : 200;
                call.Response.Headers["ETag"] = "\"25f9e794323b453885f5181f1b624d0b\"";
                if (manner == "checks")
                {
                    call.Response.Headers[CrcHeader] = crc;
                }

                call.Response.Close([], willBlock: true);
            }
        }
    }

    private static async Task PassAllOnAsync(TcpListener proxy, X509Certificate2 certificate, int port)
    {
        while (true)
        {
            _ = PassOnAsync(await proxy.AcceptTcpClientAsync(Ending), certificate, port);
        }
    }

    private static async Task PassOnAsync(TcpClient client, X509Certificate2 certificate, int port)
    {
        using var accepted = client;
        using var store = new TcpClient();
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(certificate);
        await store.ConnectAsync(IPAddress.Loopback, port, Ending);
        await Task.WhenAny(store.GetStream().CopyToAsync(tls, Ending), FlipAsync());

        async Task FlipAsync()
        {
            var buffer = new byte[64 << 10];
            while (await tls.ReadAsync(buffer, Ending) is > 0 and var count)
            {
                buffer.AsSpan(0, count).Replace(Flipped, (byte)(Flipped ^ 1));
                await store.GetStream().WriteAsync(buffer.AsMemory(0, count), Ending);
            }
        }
    }
}
