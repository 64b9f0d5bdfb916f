using System.Collections.Concurrent;
using System.Net;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Telemetry;

/// <summary>An OTLP endpoint (http/protobuf) that keeps what it gets.</summary>
internal sealed class OtlpReceiver : IAsyncDisposable
{
    private readonly HttpListener _http = new();
    private readonly CancellationTokenSource _closed = new();
    private readonly Task _serving;

    public OtlpReceiver()
    {
        Address = $"http://127.0.0.1:{FreePorts.Take(1)}";
        _http.Prefixes.Add(Address + "/");
        _http.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Address { get; }

    public ConcurrentQueue<(string Path, string? ContentType, byte[] Body)> Posts { get; } = new();

    public async ValueTask DisposeAsync()
    {
        // A wait that begins while the listener closes would never end.
        await _closed.CancelAsync();
        _http.Close();
        await _serving;
        _closed.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context;
            try
            {
                context = await _http.GetContextAsync().WaitAsync(_closed.Token);
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException or OperationCanceledException)
            {
                return;
            }

            using var body = new MemoryStream();
            await context.Request.InputStream.CopyToAsync(body);
            Posts.Enqueue((context.Request.Url!.AbsolutePath, context.Request.ContentType, body.ToArray()));
            context.Response.StatusCode = context.Request.HttpMethod == "POST" ? 200 : 405;
            context.Response.Close();
        }
    }
}
