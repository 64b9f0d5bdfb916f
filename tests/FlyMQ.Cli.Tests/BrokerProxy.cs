using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Cli.Tests;

/// <summary>A proxy before the shared broker that notes logins, and can lose requests.</summary>
/// <remarks>Like nginx, it refuses a request whose first line has more than 8 KiB.</remarks>
public sealed class BrokerProxy : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly WebApplication _app;

    private BrokerProxy(SharedBroker broker)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _app = builder.Build();
        _app.Run(context => AnswerAsync(context, broker.Url));
    }

    public string Url => _app.Urls.Single();

    /// <summary>Each request's <c>user:password</c>.</summary>
    public ConcurrentQueue<string> Logins { get; } = new();

    /// <summary>It passes on so many requests more, and then answers 502.</summary>
    public int RequestsLeft { get; set; } = int.MaxValue;

    public static async Task<BrokerProxy> StartAsync(SharedBroker broker)
    {
        var proxy = new BrokerProxy(broker);
        await proxy._app.StartAsync();
        return proxy;
    }

    public Task<CliRun> TryAsync(string line, string input = "") =>
        CliRun.OfAsync(
            ["--url", Url, "--password", SharedBroker.Password, .. CliRun.Split(line)],
            new MemoryStream(Encoding.UTF8.GetBytes(input))
        );

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _http.Dispose();
    }

    private async Task AnswerAsync(HttpContext context, string target)
    {
        if (RequestsLeft-- <= 0)
        {
            context.Response.StatusCode = StatusCodes.Status502BadGateway;
            return;
        }

        var (asked, login) = (context.Request, context.Request.Headers.Authorization.ToString());
        Logins.Enqueue(Encoding.UTF8.GetString(Convert.FromBase64String(login["Basic ".Length..])));
        using var request = new HttpRequestMessage(
            HttpMethod.Parse(asked.Method),
            $"{target}{asked.Path}{asked.QueryString}"
        );
        request.Headers.Add("Authorization", login);
        if (asked.ContentLength > 0)
        {
            request.Content = new StreamContent(asked.Body);
            request.Content.Headers.Add("Content-Type", asked.ContentType);
        }

        using var answer = await _http.SendAsync(request);
        context.Response.StatusCode = (int)answer.StatusCode;
        context.Response.ContentType = answer.Content.Headers.ContentType?.ToString();
        await answer.Content.CopyToAsync(context.Response.Body);
    }
}
