using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;

namespace FlyMQ.TestKit.Clients;

/// <summary>Reads and writes records through the admin API. A refusal is an answer with <c>status</c> and <c>detail</c>.</summary>
/// <param name="login">A user's name and password, with a colon between them.</param>
internal sealed class RecordsClient(string address, string login) : IDisposable
{
    public const string ChecksValues = "confluent.value.schema.validation=true",
        ChecksPayloads = "flymq.schema.validation.payload=true";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://{address}/api/v1/"),
        Timeout = TimeSpan.FromMinutes(3),
        DefaultRequestHeaders =
        {
            Authorization = new AuthenticationHeaderValue(
                "Basic",
                Convert.ToBase64String(Encoding.UTF8.GetBytes(login))
            ),
        },
    };

    /// <summary>A key or value that begins with the id of its schema.</summary>
    public static byte[] Framed(int id, params byte[] payload) =>
        [0, (byte)(id >> 24), (byte)(id >> 16), (byte)(id >> 8), (byte)id, .. payload];

    public static JsonObject RecordOf(byte[] value, int partition = 0) =>
        new()
        {
            ["value"] = Convert.ToBase64String(value),
            ["value_encoding"] = "base64",
            ["partition"] = partition,
        };

    /// <param name="configs">Each is a key, an equals sign and a value.</param>
    public async Task CreateAsync(string topic, int partitions = 1, params string[] configs)
    {
        var body = new JsonObject
        {
            ["name"] = topic,
            ["partitions"] = partitions,
            ["configs"] = ConfigsOf(configs),
        };
        Succeeded(await SendAsync(HttpMethod.Post, "topics", JsonContent.Create(body)));
    }

    public Task<JsonNode> ConfigureAsync(string topic, params string[] configs) =>
        SendAsync(
            HttpMethod.Patch,
            $"topics/{topic}/configs",
            JsonContent.Create(new JsonObject { ["configs"] = ConfigsOf(configs) })
        );

    /// <param name="route">Below the topic, with its parameters.</param>
    public Task<JsonNode> PostAsync(string topic, string route, params IEnumerable<JsonNode> records) =>
        SendAsync(
            HttpMethod.Post,
            $"topics/{topic}/{route}",
            JsonContent.Create(new JsonObject { ["records"] = new JsonArray([.. records]) })
        );

    public async Task WriteAsync(string topic, params IEnumerable<byte[]> values) =>
        Assert.Equal(
            0,
            (int)Succeeded(await PostAsync(topic, "records", values.Select(value => RecordOf(value))))["failed"]!
        );

    /// <summary>All records that match, decoded.</summary>
    public async Task<List<JsonNode>> ReadAsync(string topic, string search = "")
    {
        List<JsonNode> records = [];
        for (JsonNode? page = null; page is null || !(bool)page["end"]!; )
        {
            var path = $"topics/{topic}/records?decode=true&limit=10000&cursor={page?["next"]}&{search}";
            page = Succeeded(await SendAsync(HttpMethod.Get, path));
            records.AddRange(page["records"]!.AsArray()!);
        }

        return records;
    }

    public async Task<JsonNode> SendAsync(HttpMethod method, string path, HttpContent? body = null)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body };
        using var response = await _http.SendAsync(request);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    public void Dispose() => _http.Dispose();

    private static JsonNode Succeeded(JsonNode answer) =>
        answer["detail"] is null ? answer : throw new InvalidOperationException(answer.ToJsonString());

    private static JsonObject ConfigsOf(string[] configs) =>
        new(configs.Select(config => KeyValuePair.Create(config.Split('=')[0], (JsonNode?)config.Split('=')[1])));
}
