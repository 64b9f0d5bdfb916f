using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;

namespace FlyMQ.TestKit.Clients;

/// <summary>Asks a schema registry over plain HTTP. In the JSON that a test gives it as a string, <c>'</c> stands for <c>"</c>.</summary>
/// <param name="login">A user's name and password, with a colon between them.</param>
internal sealed class RegistryClient(string url, string? login = null) : IDisposable
{
    private const string MediaType = "application/vnd.schemaregistry.v1+json";

    public HttpClient Http { get; } =
        new(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new Uri(url),
            Timeout = TimeSpan.FromMinutes(3),
            DefaultRequestHeaders =
            {
                Authorization = login is null
                    ? null
                    : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login))),
            },
        };

    public static string Quoted(string json) => json.Replace('\'', '"');

    /// <summary>An Avro record whose fields are ints with a default.</summary>
    public static string RecordOf(string name, params string[] fields) =>
        $"{{'type':'record','name':'{name}','fields':[{string.Join(',', fields.Select(field => $"{{'name':'{field}','type':'int','default':0}}"))}]}}";

    /// <summary>The body that brings a schema.</summary>
    /// <param name="more">Further fields, as in <c>'id':5</c>.</param>
    public static JsonObject BodyOf(string schema, string more = "")
    {
        var body = JsonNode.Parse(Quoted($"{{{more}}}"))!.AsObject();
        body["schema"] = Quoted(schema);
        return body;
    }

    /// <param name="line">Method and path.</param>
    public async Task<RegistryReply> SendAsync(string line, JsonNode? body = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), line.Split(' ', 2)[1]);
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, MediaType);
        return await SendAsync(request);
    }

    public Task<RegistryReply> SendAsync(string line, string body) => SendAsync(line, JsonNode.Parse(Quoted(body)));

    public async Task<RegistryReply> SendAsync(HttpRequestMessage request)
    {
        using var response = await Http.SendAsync(request);
        Assert.Equal(MediaType, response.Content.Headers.ContentType?.MediaType);
        return new RegistryReply((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public Task<RegistryReply> RegisterAsync(string subject, string schema, string more = "") =>
        SendAsync($"POST /subjects/{subject}/versions", BodyOf(schema, more));

    /// <summary>The answer with <c>'</c> for <c>"</c>, or the code of a refusal.</summary>
    public async Task<string> AskAsync(string line, string? body = null) =>
        (await (body is null ? SendAsync(line) : SendAsync(line, body))).Short;

    public void Dispose() => Http.Dispose();
}

internal sealed record RegistryReply(int Status, string Text)
{
    /// <summary>The answer to a request that has to succeed.</summary>
    public JsonNode Json =>
        Status == 200 ? JsonNode.Parse(Text)! : throw new InvalidOperationException($"{Status}: {Text}");

    public int Id => (int)Json["id"]!;

    public int Version => (int)Json["version"]!;

    public string Schema => (string)Json["schema"]!;

    /// <summary>0 unless it is a refusal.</summary>
    public int Code =>
        Status == 200 ? 0
        : (int)JsonNode.Parse(Text)!["error_code"]! is var code
        && $"{code}".StartsWith($"{Status}", StringComparison.Ordinal)
            ? code
        : throw new InvalidOperationException($"The status {Status} is not that of {Text}");

    public string Message => (string?)JsonNode.Parse(Text)!["message"] ?? "";

    public string Short => Status == 200 ? Text.Replace('"', '\'') : $"{Code}";

    public override string ToString() => $"{Status} {Text}";
}
