using System.Buffers.Binary;
using System.CommandLine;
using System.Net;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Connections;

/// <summary>Sends and receives the records of the admin API. Every failure is an <see cref="ApiException"/>.</summary>
internal sealed class AdminCalls(ApiClient client, CancellationToken cancellation) : IDisposable
{
    public const int MaxPerPage = 10_000;

    private const string MayBeDone = "The change may have been made. Look before you repeat it.";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private bool _hasLoggedIn;

    public Uri Url => client.Url;

    /// <summary>The nodes that a list has lacked. The caller tells the user, and clears the set.</summary>
    public SortedSet<int> MissingNodes { get; } = [];

    /// <summary>
    /// Finds the broker: by <c>--url</c> or <c>--profile</c>, else by a named data folder, else by the default profile,
    /// else on this machine. A named folder never leads to the default profile's broker, which may be in production.
    /// </summary>
    public static AdminCalls Open(ParseResult parsed, CancellationToken cancellation)
    {
        if (ApiOptions.AreGiven(parsed) || (!DataFolders.IsNamed(parsed) && Profile.Find(null) is not null))
        {
            return new AdminCalls(ApiOptions.Require(parsed), cancellation);
        }

        var url = DataFolders.NamedApi(parsed) ?? new Uri(ApiOptions.UsualUrl);
        if (DataFolders.FindTrail(parsed) is { } trail && DataFolders.IsOfCluster(trail, out var ofNode))
        {
            url = ofNode ?? throw new IOException("This node has no admin API on loopback. Name one with --url.");
        }

        return new AdminCalls(ApiOptions.Require(parsed, url), cancellation);
    }

    public Task<T> GetAsync<T>(ApiPath path) => SendAsync<T>(HttpMethod.Get, path);

    /// <summary>Gets all pages of a list.</summary>
    public async Task<IReadOnlyList<T>> ListAsync<T>(ApiPath path) => (await ListAsync<T>(path, long.MaxValue)).Items;

    /// <summary>Gets the first items of a list. The last page says whether there are more.</summary>
    public async Task<(List<T> Items, Page<T> Last)> ListAsync<T>(ApiPath path, long limit)
    {
        List<T> items = [];
        Page<T>? page = null;
        do
        {
            page = await GetAsync<Page<T>>(
                path.With("limit", Math.Min(limit - items.Count, MaxPerPage)).With("cursor", page?.Next)
            );
            items.AddRange(page.Items);
            MissingNodes.UnionWith(page.MissingNodes);
        } while (page.Next is not null && items.Count < limit);
        return (items, page);
    }

    public Task<T> SendAsync<T>(HttpMethod method, ApiPath path, Action<Utf8JsonWriter>? body = null) =>
        AskAsync<T>(method, path, () =>
            body is null ? null : new PartsContent([Json.ToBytes(body)], "application/json")
        );

    public Task<ProducedBatches> PostBatchesAsync(ApiPath path, IReadOnlyList<ReadOnlyMemory<byte>> body) =>
        AskAsync<ProducedBatches>(HttpMethod.Post, path, () => new PartsContent(body, AdminPaths.BatchesType));

    /// <param name="read">Gets the index and the batches, when all have arrived.</param>
    public async Task GetBatchesAsync(ApiPath path, Action<BatchIndex, Stream> read)
    {
        using var response = await AskAsync(HttpMethod.Get, path, () => null);
        if (response.Content.Headers.ContentType?.MediaType != AdminPaths.BatchesType)
        {
            throw NoAdminApi(response);
        }

        using var body = new BinaryReader(await response.Content.ReadAsStreamAsync(cancellation));
        var size = BinaryPrimitives.ReverseEndianness(body.ReadInt32());
        var index = size >= 0 && size <= body.BaseStream.Length ? Parse<BatchIndex>(body.ReadBytes(size)) : null;
        read(index ?? throw NoAdminApi(response), body.BaseStream);
    }

    public void Dispose() => client.Dispose();

    private static T? Parse<T>(byte[] bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, Json.TypeOf<T>());
        }
        catch (JsonException)
        {
            return default;
        }
    }

    private async Task<T> AskAsync<T>(HttpMethod method, ApiPath path, Func<HttpContent?> body)
    {
        using var response = await AskAsync(method, path, body);
        return Parse<T>(await response.Content.ReadAsByteArrayAsync(cancellation)) ?? throw NoAdminApi(response);
    }

    /// <returns>A whole answer without an error.</returns>
    private async Task<HttpResponseMessage> AskAsync(HttpMethod method, ApiPath path, Func<HttpContent?> body)
    {
        while (true)
        {
            var response = await ExchangeAsync(method, path, body());
            if (response.IsSuccessStatusCode)
            {
                _hasLoggedIn = true;
                return response;
            }

            using (response)
            {
                // Before the first success, 429 stands for too many wrong passwords, and waiting would hide that.
                if (!_hasLoggedIn || response.StatusCode != HttpStatusCode.TooManyRequests)
                {
                    throw Refusal(
                        response,
                        Parse<ApiProblem>(await response.Content.ReadAsByteArrayAsync(cancellation)),
                        path
                    );
                }

                await Task.Delay(response.Headers.RetryAfter?.Delta ?? TimeSpan.FromSeconds(1), cancellation);
            }
        }
    }

    private async Task<HttpResponseMessage> ExchangeAsync(HttpMethod method, ApiPath path, HttpContent? body)
    {
        using var request = new HttpRequestMessage(method, $"{AdminPaths.Root[1..]}/{path.Text}") { Content = body };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Patience);
        try
        {
            return await client.ExchangeAsync(request, deadline.Token);
        }
        catch (Exception error)
            when (error is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            var reason = error is HttpRequestException ? error.GetBaseException().Message : "The time is up";
            var advice = (error as HttpRequestException)?.HttpRequestError switch
            {
                HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError =>
                    "Start the broker, or name its admin API with --url.",
                HttpRequestError.SecureConnectionError =>
                    "Check whether it speaks https, and name its certificate's authority in SSL_CERT_FILE.",
                _ when method != HttpMethod.Get => MayBeDone,
                _ => "Check that this is the admin API's port, and whether it speaks http or https.",
            };
            throw new ApiException($"{Url} does not answer: {reason.TrimEnd('.')}. {advice}");
        }
    }

    private ApiException Refusal(HttpResponseMessage response, ApiProblem? problem, ApiPath path)
    {
        if (problem is null && (int)response.StatusCode >= 500 && response.RequestMessage?.Method != HttpMethod.Get)
        {
            return new ApiException(
                $"{Url} answers {(int)response.StatusCode} {response.ReasonPhrase} in the broker's place. {MayBeDone}",
                (int)response.StatusCode
            );
        }

        if (problem is null)
        {
            return response.StatusCode is HttpStatusCode.RequestEntityTooLarge or HttpStatusCode.RequestUriTooLong
                ? new ApiException(
                    $"A proxy before the broker refuses a request of this size ({(int)response.StatusCode}). Raise its limit.",
                    (int)response.StatusCode
                )
                : NoAdminApi(response);
        }

        var advice = (problem.Status, problem.Error) switch
        {
            (401, _) => $" You asked {Url} as {client.User}. --user and --password name the user who asks.",
            (_, "UNKNOWN_TOPIC_OR_PARTITION") => " See: flymq-cli topics list",
            (_, "GROUP_ID_NOT_FOUND") => " See: flymq-cli groups list",
            (400, null) when problem.Detail.StartsWith("There is no parameter", StringComparison.Ordinal) =>
                ". The broker is older than this program, and lacks what an option needs.",
            (404, null) when problem.Detail.StartsWith("There is nothing at", StringComparison.Ordinal) =>
                " The broker may be older than this program, and lack this command.",
            (404, _) when path.Text.StartsWith("subjects/", StringComparison.Ordinal) =>
                " See: flymq-cli schemas list --deleted",
            (404, _) when path.Text.StartsWith("users/", StringComparison.Ordinal) => " See: flymq-cli users list",
            (404, _) when path.Text.StartsWith("mirrors/", StringComparison.Ordinal) => " See: flymq-cli mirror list",
            _ => "",
        };
        return new ApiException(problem.Detail + advice, problem.Status, problem.Error);
    }

    private ApiException NoAdminApi(HttpResponseMessage response) =>
        new(
            $"{Url} answers {(int)response.StatusCode} {response.ReasonPhrase}, but not as FlyMQ's admin API. Check --url.",
            (int)response.StatusCode
        );
}
