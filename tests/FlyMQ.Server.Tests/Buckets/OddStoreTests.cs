using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Tiering;
using FlyMQ.Tiering.S3;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A server on loopback that gives one answer to every request.</summary>
public sealed class OddStoreTests : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ending = new();
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FakeTimeProvider _time = new();

    public void Dispose()
    {
        _ending.Cancel();
        _listener.Dispose();
        _ending.Dispose();
    }

    [Theory]
    [InlineData(403, "AccessDenied", "Refused", "Right")]
    [InlineData(403, "RequestTimeTooSkewed", "Refused", "Clock")]
    [InlineData(400, "AuthorizationHeaderMalformed", "Refused", "Region")]
    [InlineData(404, "NoSuchKey", "Missing", "MissingObject")]
    [InlineData(404, "", "Unreachable", "Address")]
    [InlineData(503, "SlowDown", "Unreachable", "Store")]
    public async Task An_error_is_told_by_its_code_and_stays_one_line(
        int status,
        string code,
        string fault,
        string cause
    )
    {
        var body = code == "" ? "<html>Not found</html>" : $"<Error><Code>{code}</Code><Message>a\nb</Message></Error>";
        using var store = Serve($"HTTP/1.1 {status} No\r\nContent-Length: {body.Length}", body);

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => ReadAsync(store));

        Assert.Equal((fault, cause), (error.Fault.ToString(), error.Cause.ToString()));
        Assert.Matches(@"\AReading s3://records/key failed: [^\n]+\z", error.Message);
    }

    [Theory]
    [InlineData("200 OK\r\nContent-Length: 8", "01234567")]
    [InlineData("206 Part\r\nContent-Range: bytes 0-3/8\r\nContent-Length: 4", "0123")]
    [InlineData("206 Part\r\nContent-Range: bytes 2-3/8\r\nContent-Length: 2", "23")]
    [InlineData("206 Part\r\nContent-Range: bytes 2-5/8\r\nContent-Length: 4", "23")]
    public async Task An_answer_with_other_or_fewer_bytes_is_a_failure(string head, string body)
    {
        using var store = Serve($"HTTP/1.1 {head}", body);

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => ReadAsync(store));

        Assert.Equal(ObjectFault.Unreachable, error.Fault);
    }

    [Fact]
    public async Task A_web_server_that_accepts_everything_stores_and_lists_nothing()
    {
        using var store = Serve("HTTP/1.1 200 OK\r\nContent-Length: 7", "<html/>");

        await Assert.ThrowsAsync<ObjectStoreException>(() => store.PutAsync("key", Array.Empty<byte>(), _ending.Token));
        await Assert.ThrowsAsync<ObjectStoreException>(() => store.CopyAsync("key", "copy", _ending.Token));
        await Assert.ThrowsAsync<ObjectStoreException>(() => store.ListAsync("", after: null, _ending.Token));
    }

    [Fact]
    public async Task A_store_that_hangs_within_its_answer_is_given_up()
    {
        using var store = Serve(
            "HTTP/1.1 206 Part\r\nContent-Range: bytes 2-5/8\r\nContent-Length: 4",
            "23",
            hangs: true
        );
        var read = ReadAsync(store);
        await _answered.Task;

        _time.Advance(StoreCalls.Timeout);

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => read);
        Assert.Equal(ObjectFault.Unreachable, error.Fault);
        Assert.EndsWith("(No answer within 30 s.)", error.Message);
    }

    [Fact]
    public async Task A_store_without_TLS_is_not_blamed_for_its_certificate()
    {
        _listener.Start();
        using var store = StoreAt("https");
        _ = RefuseAllAsync();

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => ReadAsync(store));

        Assert.Contains("a store without TLS needs http://", error.Message);

        async Task RefuseAllAsync()
        {
            while (true)
            {
                using var client = await _listener.AcceptSocketAsync(_ending.Token);
                await client.SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray(), _ending.Token);
                while (await client.ReceiveAsync(new byte[4096], _ending.Token) > 0) { }
            }
        }
    }

    private Task<int> ReadAsync(S3Store store) => store.GetAsync("key", position: 2, new byte[4], _ending.Token);

    private S3Store Serve(string head, string body, bool hangs = false)
    {
        _listener.Start();
        _ = AnswerAllAsync(Encoding.ASCII.GetBytes($"{head}\r\nConnection: close\r\n\r\n{body}"), hangs, _ending.Token);
        return StoreAt("http");
    }

    private S3Store StoreAt(string scheme)
    {
        var bucket = new BucketOptions
        {
            Name = "records",
            Endpoint = new Uri($"{scheme}://{_listener.LocalEndpoint}"),
            AccessKeyId = "id",
            SecretAccessKey = "secret",
        };
        return new S3Store(bucket, _time);
    }

    private async Task AnswerAllAsync(byte[] answer, bool hangs, CancellationToken ending)
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync(ending);
            using var request = new StreamReader(client.GetStream());
            while (await request.ReadLineAsync(ending) is { Length: > 0 }) { }

            await client.GetStream().WriteAsync(answer, ending);
            _answered.TrySetResult();
            await Task.Delay(hangs ? Timeout.Infinite : 0, ending);
        }
    }
}
