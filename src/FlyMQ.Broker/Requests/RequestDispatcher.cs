using System.Buffers;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Reads a request's header and starts the handler of its API. One instance serves all connections at once. They share its cache of names, which is thread-safe.
/// </summary>
public sealed class RequestDispatcher(ApiRegistry apis, AccessControl accessControl, TimeProvider time, ClientQuotas? quotas = null)
{
    private readonly StringCache _names = new();
    private readonly ClientQuotas _quotas = quotas ?? ClientQuotas.None;

    /// <inheritdoc cref="WorkLimits.RequestElements"/>
    public int MaxElements { get; init; } = WireReader.MaxElementsOfRequest;

    /// <summary>The reason that the log gives for a request whose API this dispatcher lacks.</summary>
    public string Refusal { get; init; } = "is not served here";

    /// <summary>Estimates the memory of the answer to a request that may be started while others before it wait for their answers. Null for other requests.</summary>
    /// <param name="frame">Without its size. It may break off after the API's key, because the rest has not arrived yet.</param>
    /// <param name="max">The estimate may end above it.</param>
    public long? EstimateAnswerBytes(in ReadOnlySequence<byte> frame, long max)
    {
        if (apis.Find(KeyOf(frame)) is not { IsPipelined: true } route)
        {
            return null;
        }

        var reader = new WireReader(frame);
        try
        {
            reader.Skip(sizeof(short));
            var version = reader.ReadInt16();
            reader.Skip(sizeof(int));
            var clientId = Math.Max((short)0, reader.ReadInt16());
            reader.Skip(clientId);
            var tags = route.Api.RequestHeaderVersion(version) >= 2 ? TagEstimate.Skip(ref reader, max) : 0;
            // The client's id is kept until the request is answered, or the beginning of a very long one.
            return (sizeof(char) * clientId) + tags + (tags > max ? 0 : route.EstimateAnswerBytes(ref reader, version, max - tags));
        }
        catch (MalformedMessageException)
        {
            return 0;
        }
    }

    /// <summary>The key that the request names, whether there is such an API or not.</summary>
    public static ApiKey KeyOf(in ReadOnlySequence<byte> frame)
    {
        var reader = new WireReader(frame);
        return (ApiKey)reader.ReadInt16("RequestHeader.RequestApiKey");
    }

    /// <param name="frame">Without its size. If the request <see cref="Dispatched.NeedsFrame"/>, it has to be valid until <see cref="Dispatched.Started"/> completes.</param>
    /// <param name="client">The client that sent the request.</param>
    /// <param name="arrivedAt">When the frame's last byte was seen, in the broker's timestamps.</param>
    /// <param name="turn">Null if the request has taken none.</param>
    /// <param name="room">Null if the request needs none.</param>
    /// <param name="aborted">Cancelled when the connection is gone.</param>
    /// <exception cref="MalformedMessageException">The frame is not a request.</exception>
    /// <exception cref="CloseConnectionException">The API or its version is not supported.</exception>
    public Dispatched Start(in ReadOnlySequence<byte> frame, ClientInfo client, long arrivedAt, RequestTurn? turn, ProduceRoom? room, CancellationToken aborted)
    {
        var startedAt = time.GetTimestamp();
        var reader = new WireReader(frame, _names, MaxElements);
        var header = RequestHeader.Read(ref reader);
        reader.EndName();
        client.ClientId = header.ClientId ?? client.ClientId;
        if (apis.Find(header.ApiKey) is not { } route)
        {
            throw new CloseConnectionException($"API key {(short)header.ApiKey} ({header.ApiKey}) version {header.ApiVersion} {Refusal}.");
        }

        var api = route.Api;
        if (!api.StableVersions.Contains(header.ApiVersion))
        {
            return header.ApiKey == ApiKey.ApiVersions
                ? UnknownApiVersions(api, header.CorrelationId)
                : throw new CloseConnectionException($"{api.Name} version {header.ApiVersion} is not served here; {api.StableVersions} are.");
        }

        if (turn is not { IsSecond: true })
        {
            route.Metrics.Count(header.ApiVersion);
        }

        var context = new RequestContext(client, header.ApiVersion, header.ClientId, aborted)
        {
            AccessControl = accessControl, Quotas = _quotas, RequiredAccess = route.RequiredAccess, Metrics = route.Metrics, Bytes = (int)frame.Length, Turn = turn, Room = room, Clock = time,
        };
        (context.Times.ArrivedAt, context.Times.StartedAt) = (arrivedAt, startedAt);
        var started = route.StartAsync(ref reader, context);
        context.ShortenClientId();
        return new Dispatched(api, header.ApiVersion, header.CorrelationId, context, started) { NeedsFrame = reader.HasSlices || turn is { IsTurnedAway: true } };
    }

    // KIP-511: whatever version was asked for, the answer is one that every client can read.
    private Dispatched UnknownApiVersions(ApiDescription api, int correlationId)
    {
        var response = new ApiVersionsResponse { ErrorCode = ErrorCode.UnsupportedVersion, ApiKeys = ApiVersionsList.Of(apis) };
        return new Dispatched(api, 0, correlationId, Context: null, ValueTask.FromResult(new StartedRequest(ValueTask.FromResult<IResponseMessage?>(response))));
    }
}

/// <param name="Context">Null when no handler was asked.</param>
public readonly record struct Dispatched(ApiDescription Api, short Version, int CorrelationId, RequestContext? Context, ValueTask<StartedRequest> Started)
{
    /// <summary>The request has records, which are slices of its frame. Or it was turned away, and will be decoded again.</summary>
    public bool NeedsFrame { get; init; }

    /// <summary>The room of a produce in <see cref="ProduceMemory"/>. It is disposed when the answer is encoded or dropped. Null if the request has none.</summary>
    public ProduceRoom? Room => Context?.Room;
}

internal static class ApiVersionsList
{
    public static List<ApiVersionsResponse.ApiVersion> Of(ApiRegistry apis) =>
        [.. apis.Advertised.Select(a => new ApiVersionsResponse.ApiVersion { ApiKey = a.Key, MinVersion = a.StableVersions.Min, MaxVersion = a.StableVersions.Max })];
}
