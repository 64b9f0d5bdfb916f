using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>A client of the admin API that writes and reads bodies as <c>flymq-cli</c> does.</summary>
public sealed class Api : IDisposable
{
    public const string Password = "a-secret";

    public Api(int? port, string user = "admin")
    {
        Http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}{AdminPaths.Root}/") };
        var pair = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}"));
        Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", pair);
    }

    public HttpClient Http { get; }

    public Task<T> GetAsync<T>(string path) => AskAsync<T>($"GET {path}");

    public async Task<IReadOnlyList<T>> ListAsync<T>(string path) => (await GetAsync<Page<T>>(path)).Items;

    /// <param name="line">Method and path.</param>
    /// <param name="body">A record of the API, or its JSON.</param>
    public async Task<T> AskAsync<T>(string line, object? body = null)
    {
        using var answer = await SendAsync(line, body);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode != (typeof(T) == typeof(ApiProblem)), $"{line}: {text}");
        return (T)JsonSerializer.Deserialize(text, AdminBodies.Of(typeof(T))!)!;
    }

    public async Task<string> ChangeAsync(string line, object? body = null) =>
        (await AskAsync<ChangeResult>(line, body)).Summary;

    /// <param name="expected">The status, then a part of Kafka's name of the error and the detail.</param>
    public async Task RefusesAsync(string line, object? body, int status, string expected)
    {
        var problem = await AskAsync<ApiProblem>(line, body);
        var text = $"{problem.Error} {problem.Detail}";
        Assert.True(
            problem.Status == status && text.Contains(expected, StringComparison.Ordinal),
            $"{line}: {problem.Status} {text}"
        );
    }

    /// <summary>Audit events as "type user resource listener", oldest first.</summary>
    public async Task<List<string>> EventsAsync(string query)
    {
        using var page = JsonDocument.Parse(await Http.GetStringAsync($"audit/events?order=asc&{query}"));
        return
        [
            .. from e in page.RootElement.GetProperty("events").EnumerateArray()
            let listener = e.GetProperty("details").GetProperty("listener")
            select $"{e.GetProperty("type")} {e.GetProperty("user")} {e.GetProperty("resource")} {listener}",
        ];
    }

    /// <summary>Asks until the answer is as wanted.</summary>
    public async Task<T> UntilAsync<T>(string path, Func<T, bool> isWanted, int pauseMs = 100)
    {
        for (var until = DateTime.UtcNow.AddMinutes(2); ; await Task.Delay(pauseMs))
        {
            var answer = await GetAsync<T>(path);
            if (isWanted(answer))
            {
                return answer;
            }

            Assert.True(DateTime.UtcNow < until, $"{path} still answers {JsonSerializer.Serialize(answer)}");
        }
    }

    public void Dispose() => Http.Dispose();

    private async Task<HttpResponseMessage> SendAsync(string line, object? body)
    {
        var parts = line.Split(' ', 2);
        using var request = new HttpRequestMessage(HttpMethod.Parse(parts[0]), parts[1]);
        if (body is not null)
        {
            var json = body as string ?? JsonSerializer.Serialize(body, AdminBodies.Of(body.GetType())!);
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        }

        return await Http.SendAsync(request);
    }
}
