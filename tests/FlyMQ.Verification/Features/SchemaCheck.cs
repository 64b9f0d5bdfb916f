using System.Net.Http.Json;
using System.Text.Json.Nodes;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Features;

/// <summary>Registers a new schema at any node every few seconds. At the end all nodes must have each under its id.</summary>
internal sealed class SchemaCheck(FeatureScene scene) : IFeatureCheck
{
    public const int Port = 8081;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(10),
    };
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<int, string> _registered = [];
    private Task _registering = Task.CompletedTask;

    public string Summary => $"{_registered.Count} schemas, on each node";

    public Task StartAsync()
    {
        _registering = RegisterAsync();
        return Task.CompletedTask;
    }

    public async Task VerifyAsync()
    {
        await _stop.CancelAsync();
        await _registering;
        scene.Chaos.Require(_registered.Count > 0, "a schema to be registered", "none");
        foreach (var (id, schema) in _registered)
        {
            foreach (var node in ClusterUnderTest.Ids)
            {
                using var answer = await _http.GetAsync(UrlOf(node, $"schemas/ids/{id}"));
                var body = await answer.Content.ReadAsStringAsync();
                var isSame = answer.IsSuccessStatusCode && (string?)JsonNode.Parse(body)!["schema"] == schema;
                scene.Chaos.Require(isSame, $"{schema} with the id {id} at node {node}", body);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _registering;
        _stop.Dispose();
        _http.Dispose();
    }

    private string UrlOf(int node, string path) => $"http://{scene.Cluster[node].Host}:{Port}/{path}";

    private async Task RegisterAsync()
    {
        for (var number = 0; !_stop.IsCancellationRequested; number++)
        {
            var schema =
                $$"""{"type":"record","name":"Event","fields":[{"name":"f{{number}}","type":"int","default":0}]}""";
            var url = UrlOf(1 + (number % ClusterUnderTest.Size), $"subjects/subject-{number % 20}/versions");
            if (await TryRegisterAsync(url, schema) is { } id && !_registered.TryAdd(id, schema))
            {
                scene.Load.Report(Wrong.Twice, $"a new id for {schema}", $"{id}, which {_registered[id]} has");
            }

            await Task.WhenAny(Task.Delay(3000, _stop.Token));
        }
    }

    /// <returns>Null if the node is away, or has no quorum.</returns>
    private async Task<int?> TryRegisterAsync(string url, string schema)
    {
        try
        {
            using var answer = await _http.PostAsJsonAsync(url, new JsonObject { ["schema"] = schema });
            var body = await answer.Content.ReadAsStringAsync();
            if ((int)answer.StatusCode is >= 300 and < 500)
            {
                scene.Load.Report(Wrong.Refused, $"{schema} to be registered", body);
            }

            return answer.IsSuccessStatusCode ? (int)JsonNode.Parse(body)!["id"]! : null;
        }
        catch (Exception away) when (away is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
