using System.Buffers.Text;
using System.Net;
using System.Text;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Observability.Otlp;

/// <summary>An endpoint's answer to one request, as the specification of OTLP reads it.</summary>
internal readonly record struct OtlpAnswer
{
    private const int MaxMessageCharacters = 300;
    private const int GrpcHeadBytes = 5;

    /// <summary>The endpoint has taken the request, perhaps without some of its items.</summary>
    public bool IsTaken { get; init; }

    /// <summary>The spans or points of a taken request that the endpoint has left out.</summary>
    public long Rejected { get; init; }

    /// <summary>The reason of a refusal, or the endpoint's warning about a taken request.</summary>
    public string? Message { get; init; }

    /// <summary>The same request may be sent again.</summary>
    public bool IsTransient { get; init; }

    /// <summary>The endpoint wants no request for this time.</summary>
    public TimeSpan? RetryAfter { get; init; }

    public static OtlpAnswer Of(HttpResponseMessage response, ReadOnlySpan<byte> body, bool isGrpc, DateTimeOffset now)
    {
        if (!response.IsSuccessStatusCode)
        {
            // The body of a failure is a google.rpc.Status, unless a proxy has written it.
            var says =
                response.Content.Headers.ContentType?.MediaType == "application/x-protobuf"
                    ? Text(Field(body, 2).Bytes)
                    : null;
            var asked = response.Headers.RetryAfter;
            var isTransient =
                response.StatusCode
                is HttpStatusCode.TooManyRequests
                    or HttpStatusCode.BadGateway
                    or HttpStatusCode.ServiceUnavailable
                    or HttpStatusCode.GatewayTimeout;
            return new()
            {
                Message =
                    $"it answers {(int)response.StatusCode} {response.ReasonPhrase}{(says is null ? "" : $": {says}")}",
                IsTransient = isTransient,
                RetryAfter = isTransient ? asked?.Delta ?? (asked?.Date - (response.Headers.Date ?? now)) : null,
            };
        }

        return isGrpc ? OfGrpc(response, body) : Taken(body);
    }

    /// <summary>Whether a request may be repeated after it got no answer. A refused certificate, for example, would be refused again.</summary>
    public static bool IsTransientError(Exception error) =>
        error
            is not HttpRequestException
            {
                HttpRequestError: HttpRequestError.VersionNegotiationError
                    or HttpRequestError.ConfigurationLimitExceeded
                    or HttpRequestError.InvalidResponse
                    or HttpRequestError.UserAuthenticationError,
            }
        && error.InnerException is not System.Security.Authentication.AuthenticationException;

    /// <param name="body">An <c>Export…ServiceResponse</c>. Other bytes reject nothing.</param>
    internal static OtlpAnswer Taken(ReadOnlySpan<byte> body)
    {
        var partialSuccess = Field(body, 1).Bytes;
        return new()
        {
            IsTaken = true,
            Rejected = (long)Math.Min(Field(partialSuccess, 1, WireType.Varint).Number, long.MaxValue),
            Message = Text(Field(partialSuccess, 2).Bytes),
        };
    }

    private static OtlpAnswer OfGrpc(HttpResponseMessage response, ReadOnlySpan<byte> body)
    {
        switch (Trailer(response, "grpc-status"))
        {
            case null:
                return new() { Message = "its answer is no gRPC" };
            case "0":
                // The answer is not compressed, because the request offers no encoding for it.
                return Taken(body.Length > GrpcHeadBytes && body[0] == 0 ? body[GrpcHeadBytes..] : []);
            case var status:
                var delay = RetryDelay(Trailer(response, "grpc-status-details-bin"));
                // CANCELLED, DEADLINE_EXCEEDED, ABORTED, OUT_OF_RANGE, UNAVAILABLE and DATA_LOSS; RESOURCE_EXHAUSTED only with a delay.
                var isTransient =
                    status is "1" or "4" or "10" or "11" or "14" or "15" || (status == "8" && delay is not null);
                return new()
                {
                    Message =
                        $"it answers gRPC status {status} {Cut(Uri.UnescapeDataString(Trailer(response, "grpc-message") ?? ""))}".TrimEnd(),
                    IsTransient = isTransient,
                    RetryAfter = isTransient ? delay : null,
                };
        }
    }

    /// <param name="details">A <c>google.rpc.Status</c> in base64, with or without padding. Its details may have a <c>RetryInfo</c>.</param>
    private static TimeSpan? RetryDelay(string? details)
    {
        var text = details?.Replace('+', '-').Replace('/', '_');
        if (text is null || !Base64Url.IsValid(text))
        {
            return null;
        }

        for (var status = new ProtobufReader(Base64Url.DecodeFromChars(text)); status.Next(); )
        {
            if (status.IsBytes(3) && Field(status.Bytes, 1).Bytes.EndsWith("/google.rpc.RetryInfo"u8))
            {
                var duration = Field(Field(status.Bytes, 2).Bytes, 1).Bytes;
                var seconds =
                    Field(duration, 1, WireType.Varint).Number + (Field(duration, 2, WireType.Varint).Number / 1e9);
                return TimeSpan.FromSeconds(Math.Min(seconds, int.MaxValue));
            }
        }

        return null;
    }

    // A call without a body has its trailers among the headers.
    private static string? Trailer(HttpResponseMessage response, string name) =>
        response.TrailingHeaders.TryGetValues(name, out var values) || response.Headers.TryGetValues(name, out values)
            ? values.FirstOrDefault()
            : null;

    /// <returns>A reader at the field; an empty one if the message lacks it.</returns>
    private static ProtobufReader Field(ReadOnlySpan<byte> message, int field, WireType type = WireType.Length)
    {
        var reader = new ProtobufReader(message);
        while (reader.Next())
        {
            if (reader.Field == field && reader.Type == type)
            {
                return reader;
            }
        }

        return default;
    }

    private static string? Text(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? null : Cut(Encoding.UTF8.GetString(bytes));

    private static string Cut(string text) =>
        text.Length <= MaxMessageCharacters ? text : $"{text[..MaxMessageCharacters]}…";
}
