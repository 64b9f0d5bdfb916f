using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;

namespace FlyMQ.Admin.Contracts.Registries;

/// <summary>Reads another registry through Confluent's REST API. It only sends GET, and follows no redirect. Every failure is an <see cref="IOException"/>.</summary>
public sealed class SourceRegistry : IDisposable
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

    private readonly HttpClient _http;
    private readonly string _urlOption,
        _userOption;

    /// <param name="login">Name and password, with a colon between them; null for none.</param>
    /// <param name="urlOption">What messages call the address, like <paramref name="userOption"/> the login.</param>
    /// <param name="authorities">Null to trust the roots of the machine.</param>
    public SourceRegistry(
        Uri url,
        string? login,
        string urlOption,
        string userOption,
        X509Certificate2Collection? authorities = null
    )
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false };
        if (authorities is not null)
        {
            handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
            {
                RevocationMode = X509RevocationMode.NoCheck,
                TrustMode = X509ChainTrustMode.CustomRootTrust,
            };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.AddRange(authorities);
        }

        (_urlOption, _userOption) = (urlOption, userOption);
        _http = new(handler) { Timeout = TimeSpan.FromMinutes(1), MaxResponseContentBufferSize = MaxAnswerBytes };
        _http.BaseAddress = new Uri(
            url.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped).TrimEnd('/')
                + '/'
        );
        _http.DefaultRequestHeaders.Accept.ParseAdd("application/vnd.schemaregistry.v1+json, application/json");
        // Confluent Cloud leaves out the guids without it.
        _http.DefaultRequestHeaders.Add("Confluent-Accept-Unknown-Properties", "true");
        _http.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue("flymq", null));
        _http.DefaultRequestHeaders.Authorization = login is null
            ? null
            : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
    }

    /// <summary>Without a password.</summary>
    public Uri Url => _http.BaseAddress!;

    /// <summary>For each answer.</summary>
    public TimeSpan Timeout
    {
        get => _http.Timeout;
        init => _http.Timeout = value;
    }

    /// <summary>The soft-deleted ones too.</summary>
    public async Task<IReadOnlyCollection<string>> SubjectsAsync(CancellationToken cancellation)
    {
        // A registry may cut a long list short without saying so. One that knows no offset answers the same again.
        var subjects = new SortedSet<string>(StringComparer.Ordinal);
        for (var known = -1; subjects.Count > known; )
        {
            known = subjects.Count;
            subjects.UnionWith(
                await GetAsync(
                    $"subjects?deleted=true{(known == 0 ? "" : $"&offset={known}")}",
                    list => list.EnumerateArray().Select(TextOf).ToList(),
                    cancellation
                ) ?? throw NoRegistry("404 for its subjects")
            );
        }

        return subjects;
    }

    /// <summary>The soft-deleted ones too.</summary>
    /// <param name="known">By their numbers. They are not read again if the last of them still has its id.</param>
    public async Task<List<SourceVersion>> VersionsAsync(
        string subject,
        CancellationToken cancellation,
        IReadOnlyDictionary<int, ImportSchema>? known = null
    )
    {
        var path = $"subjects/{Uri.EscapeDataString(subject)}/versions";
        // In this order, a version that is registered meanwhile is not taken for a deleted one.
        var all = await GetAsync($"{path}?deleted=true", NumbersOf, cancellation)
            ?? throw Vanished($"the subject {subject}");
        var live = await GetAsync(path, NumbersOf, cancellation) ?? [];
        var (versions, isSame) = (new List<SourceVersion>(), false);
        foreach (var number in all.Union(live).OrderDescending())
        {
            var before = known?.GetValueOrDefault(number);
            var schema = (isSame ? before : null)
                ?? await GetAsync($"{path}/{number}?deleted=true", SchemaOf, cancellation)
                ?? throw Vanished($"version {number} of {subject}");
            // A subject that was deleted permanently counts from 1 again.
            known = before is null || before.Id == schema.Id ? known : null;
            isSame |= before?.Id == schema.Id;
            versions.Add(new(subject, before?.Id == schema.Id ? before : schema, IsDeleted: !live.Contains(number)));
        }

        versions.Reverse();
        return versions;
    }

    /// <returns>Null if the subject has none of its own.</returns>
    public Task<string?> ModeAsync(string subject, CancellationToken cancellation) =>
        GetAsync(
            $"mode/{Uri.EscapeDataString(subject)}?defaultToGlobal=false",
            mode => FieldOf(mode, "mode")?.GetString() ?? "",
            cancellation,
            isOptional: true
        );

    /// <summary>Whether no schema has an id.</summary>
    public async Task<bool> LacksAsync(int id, CancellationToken cancellation)
    {
        using var response = await SendAsync($"schemas/ids/{id}", cancellation);
        return response.StatusCode == HttpStatusCode.NotFound;
    }

    /// <returns>Null if there is no schema.</returns>
    public async Task<int?> SomeIdAsync(CancellationToken cancellation) =>
        await GetAsync("subjects?limit=1", list => list.EnumerateArray().Select(TextOf).ToList(), cancellation)
            is [var subject, ..]
            ? (await GetAsync($"subjects/{Uri.EscapeDataString(subject)}/versions/latest", SchemaOf, cancellation))?.Id
            : null;

    /// <summary>Confluent's registry tells its highest id with any schema. Others leave it out.</summary>
    public async Task<(bool Exists, long? Highest)> HighestIdAsync(int someId, CancellationToken cancellation) =>
        await GetAsync(
            $"schemas/ids/{someId}?fetchMaxId=true",
            schema => Tuple.Create(FieldOf(schema, "maxId")?.GetInt64()),
            cancellation
        )
            is { } found
            ? (true, found.Item1)
            : default;

    /// <summary>A hash over the latest version of each subject. Null if the registry has no such list.</summary>
    public async Task<string?> DigestAsync(CancellationToken cancellation)
    {
        // As with the subjects, the list may be cut short, and the offset may be ignored.
        var places = new SortedSet<string>(StringComparer.Ordinal);
        for (var known = -1; places.Count > known; )
        {
            known = places.Count;
            if (
                await GetAsync(
                    $"schemas?deleted=true&latestOnly=true&offset={known}",
                    PlacesOf,
                    cancellation,
                    isOptional: true
                )
                is not { } page
            )
            {
                return null;
            }

            places.UnionWith(page);
        }

        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', places))));

        static List<string> PlacesOf(JsonElement list) =>
            [
                .. list.EnumerateArray()
                    .Select(one =>
                        $"{one.GetProperty("id")} {one.GetProperty("version")} {one.GetProperty("subject")}"
                    ),
            ];
    }

    /// <param name="subject">Null for the global ones.</param>
    /// <returns>Null if it has none of its own.</returns>
    public Task<SourceSettings?> SettingsAsync(string? subject, CancellationToken cancellation) =>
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
            ),
            cancellation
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
    /// <param name="isOptional">Not every registry has the route, and they refuse it in several ways.</param>
    private async Task<T?> GetAsync<T>(
        string path,
        Func<JsonElement, T> read,
        CancellationToken cancellation,
        bool isOptional = false
    )
        where T : class
    {
        using var response = await SendAsync(path, cancellation);
        var status = $"{(int)response.StatusCode} {response.ReasonPhrase}";
        if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            throw new RegistryLoginException(
                $"{Url} answers {status} for {path}. Name a user who may read all of it with {_userOption}."
            );
        }

        try
        {
            return response.StatusCode == HttpStatusCode.NotFound
                || (isOptional && (int)response.StatusCode is 400 or 405 or 422 or 501)
                    ? null
                : response.IsSuccessStatusCode
                    ? read(
                        JsonElement.Parse(
                            await response.Content.ReadAsByteArrayAsync(cancellation),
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

    private async Task<HttpResponseMessage> SendAsync(string path, CancellationToken cancellation)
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
                var response = await _http.GetAsync(address, cancellation);
                if (response.StatusCode != HttpStatusCode.TooManyRequests || attempt == Attempts)
                {
                    return response;
                }

                using (response)
                {
                    await Task.Delay(
                        TimeSpan.FromSeconds(Math.Min(response.Headers.RetryAfter?.Delta?.TotalSeconds ?? attempt, 60)),
                        cancellation
                    );
                }
            }
        }
        catch (Exception error)
            when (error is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"{Url} does not answer: {error.GetBaseException().Message.TrimEnd('.')}. Check {_urlOption}.",
                error
            );
        }
    }

    private IOException NoRegistry(string answer) =>
        new($"{Url} is no schema registry: it answers {answer}. Check {_urlOption}.");

    private IOException Vanished(string what) =>
        new($"{Url} has listed {what}, and does not have it. It has changed meanwhile, so try again.");
}

/// <summary>The registry wants another login.</summary>
public sealed class RegistryLoginException(string message) : IOException(message);

/// <param name="IsDeleted">It is soft-deleted.</param>
public sealed record SourceVersion(string Subject, ImportSchema Schema, bool IsDeleted)
{
    public override string ToString() => $"Version {Schema.Version} of {Subject}";
}

/// <param name="Subject">Null for the global ones.</param>
/// <param name="Foreign">The names of those that cannot be copied.</param>
public sealed record SourceSettings(string? Subject, ChangeSchemaSettings Known, IReadOnlyList<string> Foreign);
