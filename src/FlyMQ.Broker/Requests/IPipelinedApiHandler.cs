using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Answers an API in two stages, so that several produces can share a flush. The outer task completes when the next request may start. <see cref="StartedRequest.Answer"/> completes with the
/// answer, or with null if there is none.
/// </summary>
/// <remarks>The request's bytes are valid until the outer task completes.</remarks>
public interface IPipelinedApiHandler<TRequest, TResponse>
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    /// <inheritdoc cref="IApiHandler{TRequest,TResponse}.RequiredAccess"/>
    RequiredAccess RequiredAccess { get; }

    ValueTask<StartedRequest> StartAsync(TRequest request, RequestContext context);

    /// <summary>Estimates the memory of a request's answer. A connection may hold only so much in all answers that its client has not read.</summary>
    /// <param name="body">The fields of the request. They may break off anywhere, because the rest has not arrived yet.</param>
    /// <param name="version">The version of the request.</param>
    /// <param name="max">The estimate may end above it.</param>
    long EstimateAnswerBytes(ref WireReader body, short version, long max);
}

/// <summary>A request that has started, and its answer.</summary>
/// <param name="Answer">Completes when the request is answered; null for no answer.</param>
public readonly record struct StartedRequest(ValueTask<IResponseMessage?> Answer)
{
    /// <summary>A request that the client expects no answer to.</summary>
    public static StartedRequest Unanswered => new(ValueTask.FromResult<IResponseMessage?>(null));

    /// <summary>The memory of the answer beyond its estimate. The reasons for a refusal do not show in the request.</summary>
    public long ExtraBytes { get; init; }

    /// <summary>If set, the connection starts no later request, and ends for this reason once it has sent the answer.</summary>
    public string? CloseReason { get; init; }
}
