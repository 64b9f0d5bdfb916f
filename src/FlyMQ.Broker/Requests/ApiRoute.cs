using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Requests;

/// <summary>One API and what answers it.</summary>
public abstract class ApiRoute(ApiDescription api, TimeProvider time)
{
    public ApiDescription Api => api;

    public required ApiMetrics Metrics { get; init; }

    /// <summary>The rights that its handler declares.</summary>
    public required RequiredAccess RequiredAccess { get; init; }

    /// <summary>Whether its requests overlap on a connection.</summary>
    public virtual bool IsPipelined => false;

    /// <inheritdoc cref="IPipelinedApiHandler{TRequest,TResponse}.EstimateAnswerBytes"/>
    public virtual long EstimateAnswerBytes(ref WireReader body, short version, long max) => 0;

    /// <summary>Decodes the body and starts the handler.</summary>
    /// <exception cref="MalformedMessageException">At once: the bytes are not this request.</exception>
    public abstract ValueTask<StartedRequest> StartAsync(ref WireReader reader, RequestContext context);

    protected TRequest Decode<TRequest, TResponse>(ref WireReader reader, RequestContext context)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var request = Frame.ReadRequestBody<TRequest, TResponse>(ref reader, context.Version);
        context.Times.DecodedAt = time.GetTimestamp();
        context.Elements = reader.Elements;
        return request;
    }
}

/// <summary>A route whose requests of one connection are handled one after the other.</summary>
public sealed class SerialRoute<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler, TimeProvider time) : ApiRoute(TRequest.Api, time)
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    public override ValueTask<StartedRequest> StartAsync(ref WireReader reader, RequestContext context)
    {
        var request = Decode<TRequest, TResponse>(ref reader, context);
        if (context.Turn?.TryAdmit(context.MemoryBytes) == false)
        {
            return default;
        }

        ValueTask<TResponse> handled;
        try
        {
            handled = handler.HandleAsync(request, context);
        }
        catch (Exception e)
        {
            // Through the task, so that the failure is reported with the API's name.
            return ValueTask.FromException<StartedRequest>(e);
        }

        return handled.IsCompletedSuccessfully ? ValueTask.FromResult(Answered(handled.Result)) : AwaitAsync(handled);
    }

    private static async ValueTask<StartedRequest> AwaitAsync(ValueTask<TResponse> handled) => Answered(await handled.ConfigureAwait(false));

    private static StartedRequest Answered(TResponse response) => new(ValueTask.FromResult<IResponseMessage?>(response));
}

/// <summary>A route whose requests of one connection may overlap.</summary>
public sealed class PipelinedRoute<TRequest, TResponse>(IPipelinedApiHandler<TRequest, TResponse> handler, TimeProvider time) : ApiRoute(TRequest.Api, time)
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    public override bool IsPipelined => true;

    public override long EstimateAnswerBytes(ref WireReader body, short version, long max) => handler.EstimateAnswerBytes(ref body, version, max);

    public override ValueTask<StartedRequest> StartAsync(ref WireReader reader, RequestContext context)
    {
        var starting = handler.StartAsync(Decode<TRequest, TResponse>(ref reader, context), context);
        return context.Turn is null ? starting : UntilAnsweredAsync(starting, context);
    }

    // A request takes a turn because its answer is large. That memory is counted only until the request has started, so the start has to include the wait for the answer.
    private static async ValueTask<StartedRequest> UntilAnsweredAsync(ValueTask<StartedRequest> starting, RequestContext context)
    {
        var started = await starting.ConfigureAwait(false);
        var answer = context.WaitAsync(RequestStage.FlushWait, started.Answer).AsTask();
        // The records are appended, so the start has succeeded. A failed wait goes to whoever awaits the answer. Thrown here, it would drop the client's later requests.
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return started with { Answer = new ValueTask<IResponseMessage?>(answer) };
    }
}
