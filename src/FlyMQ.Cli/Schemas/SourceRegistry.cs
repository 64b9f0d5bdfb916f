using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Schemas;

/// <summary>Reads another registry through Confluent's REST API. It only sends GET, and follows no redirect. Every failure is an <see cref="IOException"/>.</summary>
internal sealed class SourceRegistry : IDisposable
{
    private const int MaxAnswerBytes = 64 << 20,
        Attempts = 5;

    private static readonly string[] KnownSettings =
    [
        "compatibilityLevel",
        "compatibilityPolicy",
        "normalize",
        "validateNewSchemas",
    ];

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false })
    {
        Timeout = TimeSpan.FromMinutes(1),
        MaxResponseContentBufferSize = MaxAnswerBytes,
    };

    private readonly CancellationToken _cancellation;

    /// <param name="login">Name and password, with a colon between them; null for none.</param>
    public SourceRegistry(Uri url, string? login, CancellationToken cancellation)
    {
        Files.HomeFolder.Ensure();
        _cancellation = cancellation;
        _http.BaseAddress = new Uri(
            url.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped).TrimEnd('/')
                + '/'
        );
        _http.DefaultRequestHeaders.Accept.ParseAdd("application/vnd.schemaregistry.v1+json, application/json");
        // Confluent Cloud leaves out the guids without it.
        _http.DefaultRequestHeaders.Add("Confluent-Accept-Unknown-Properties", "true");
        _http.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue("flymq-cli", null));
        _http.DefaultRequestHeaders.Authorization = login is null
            ? null
            : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
    }

    /// <summary>Without a password.</summary>
    public Uri Url => _http.BaseAddress!;

    /// <summary>The soft-deleted ones too.</summary>
    public async Task<IReadOnlyCollection<string>> SubjectsAsync()
    {
        // A registry may cut a long list short without saying so. One that knows no offset answers the same again.
        var subjects = new SortedSet<string>(StringComparer.Ordinal);
        for (var known = -1; subjects.Count > known; )
        {
            known = subjects.Count;
            subjects.UnionWith(
                await GetAsync($"subjects?deleted=true{(known == 0 ? "" : $"&offset={known}")}", list =>
                    list.EnumerateArray().Select(TextOf).ToList()
                ) ?? throw NoRegistry("404 for its subjects")
            );
        }

        return subjects;
    }

    /// <summary>The soft-deleted ones too.</summary>
    public async Task<List<SourceVersion>> VersionsAsync(string subject)
    {
        var path = $"subjects/{Uri.EscapeDataString(subject)}/versions";
        // In this order, a version that is registered meanwhile is not taken for a deleted one.
        var all = await GetAsync($"{path}?deleted=true", NumbersOf) ?? throw Vanished($"the subject {subject}");
        var live = await GetAsync(path, NumbersOf) ?? [];
        List<SourceVersion> versions = [];
        foreach (var number in all.Union(live).Order())
        {
            var schema = await GetAsync($"{path}/{number}?deleted=true", SchemaOf)
                ?? throw Vanished($"version {number} of {subject}");
            versions.Add(new(subject, schema, IsDeleted: !live.Contains(number)));
        }

        return versions;
    }

    /// <param name="subject">Null for the global ones.</param>
    /// <returns>Null if it has none of its own.</returns>
    public Task<SourceSettings?> SettingsAsync(string? subject) =>
        GetAsync(
            subject is null ? "config" : $"config/{Uri.EscapeDataString(subject)}?defaultToGlobal=false",
            config => new SourceSettings(
                subject,
                new(
                    FieldOf(config, "compatibilityLevel")?.GetString(),
                    FieldOf(config, "compatibilityPolicy")?.GetString(),
                    FlagOf(config, "normalize"),
                    Validate: FlagOf(config, "validateNewSchemas")
                ),
                [
                    .. config
                        .EnumerateObject()
                        .Where(setting => !KnownSettings.Contains(setting.Name) && IsSet(setting.Value))
                        .Select(setting => setting.Name),
                ]
            )
        );

    public void Dispose() => _http.Dispose();

    private static HashSet<int> NumbersOf(JsonElement list) =>
        [.. list.EnumerateArray().Select(number => number.GetInt32())];

    private static string TextOf(JsonElement text) => text.GetString() ?? throw new FormatException("A text is null.");

    private static JsonElement? FieldOf(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;

    private static string? FlagOf(JsonElement parent, string name) =>
        FieldOf(parent, name)?.GetBoolean() is { } flag ? (flag ? "true" : "false") : null;

    private static bool IsSet(JsonElement setting) => setting.GetRawText() is not ("null" or "false" or "\"\"" or "{}");

    private static ImportSchema SchemaOf(JsonElement version) =>
        new(
            version.GetProperty("version").GetInt32(),
            version.GetProperty("id").GetInt32(),
            FieldOf(version, "schemaType")?.GetString() ?? "AVRO",
            TextOf(version.GetProperty("schema")),
            FieldOf(version, "guid")?.GetString(),
            FieldOf(version, "references")
                ?.EnumerateArray()
                .Select(one => new SchemaReference(
                    TextOf(one.GetProperty("name")),
                    TextOf(one.GetProperty("subject")),
                    one.GetProperty("version").GetInt32()
                ))
                .ToList(),
            FieldOf(version, "metadata")?.GetRawText(),
            FieldOf(version, "ruleSet")?.GetRawText()
        );

    /// <returns>Null for a 404.</returns>
    private async Task<T?> GetAsync<T>(string path, Func<JsonElement, T> read)
        where T : class
    {
        using var response = await SendAsync(path);
        var status = $"{(int)response.StatusCode} {response.ReasonPhrase}";
        if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            throw new IOException(
                $"{Url} answers {status} for {path}. Name a user who may read all of it with --from-user."
            );
        }

        try
        {
            return response.StatusCode == HttpStatusCode.NotFound ? null
                : response.IsSuccessStatusCode
                    ? read(
                        JsonElement.Parse(
                            await response.Content.ReadAsByteArrayAsync(_cancellation),
                            new JsonDocumentOptions { MaxDepth = 256 }
                        )
                    )
                : throw new IOException($"{Url} answers {status} for {path}.");
        }
        catch (Exception error)
            when (error is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw NoRegistry($"something else for {path}");
        }
    }

    private async Task<HttpResponseMessage> SendAsync(string path)
    {
        // Otherwise a subject with the name .. would lead to another path.
        var address = new Uri(
            Url.AbsoluteUri + path,
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }
        );
        try
        {
            for (var attempt = 1; ; attempt++)
            {
                var response = await _http.GetAsync(address, _cancellation);
                if (response.StatusCode != HttpStatusCode.TooManyRequests || attempt == Attempts)
                {
                    return response;
                }

                using (response)
                {
                    await Task.Delay(
                        TimeSpan.FromSeconds(Math.Min(response.Headers.RetryAfter?.Delta?.TotalSeconds ?? attempt, 60)),
                        _cancellation
                    );
                }
            }
        }
        catch (Exception error)
            when (error is HttpRequestException or OperationCanceledException && !_cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"{Url} does not answer: {error.GetBaseException().Message.TrimEnd('.')}. Check --from.",
                error
            );
        }
    }

    private IOException NoRegistry(string answer) =>
        new($"{Url} is no schema registry: it answers {answer}. Check --from.");

    private IOException Vanished(string what) =>
        new($"{Url} has listed {what}, and does not have it. Repeat the import.");
}

/// <param name="IsDeleted">It is soft-deleted.</param>
internal sealed record SourceVersion(string Subject, ImportSchema Schema, bool IsDeleted)
{
    public override string ToString() => $"Version {Schema.Version} of {Subject}";
}

/// <param name="Subject">Null for the global ones.</param>
/// <param name="Foreign">The names of those that cannot be copied.</param>
internal sealed record SourceSettings(string? Subject, ChangeSchemaSettings Known, IReadOnlyList<string> Foreign);
