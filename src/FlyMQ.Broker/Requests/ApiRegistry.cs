using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Requests;

/// <summary>Every API that has a handler. ApiVersions advertises these. Filled at composition, then only read.</summary>
public sealed class ApiRegistry(TimeProvider time, LatencyBuckets buckets)
{
    private readonly SortedDictionary<ApiKey, ApiRoute> _routes = [];
    private readonly Dictionary<ApiKey, object> _handlers = [];
    private ApiRegistry? _all;

    public IEnumerable<ApiDescription> Advertised => (_all ?? this)._routes.Values.Select(r => r.Api);

    /// <summary>The request metrics of each API.</summary>
    public IEnumerable<ApiMetrics> Metrics => _routes.Values.Select(r => r.Metrics);

    public ApiRegistry Add<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        _handlers.Add(TRequest.Api.Key, handler);
        _routes.Add(TRequest.Api.Key, new SerialRoute<TRequest, TResponse>(handler, time) { Metrics = new ApiMetrics(TRequest.Api, buckets), RequiredAccess = handler.RequiredAccess });
        return this;
    }

    public ApiRegistry Add<TRequest, TResponse>(IPipelinedApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        _routes.Add(TRequest.Api.Key, new PipelinedRoute<TRequest, TResponse>(handler, time) { Metrics = new ApiMetrics(TRequest.Api, buckets), RequiredAccess = handler.RequiredAccess });
        return this;
    }

    /// <summary>Puts another handler around that of an API whose requests are served one at a time.</summary>
    public void Wrap<TRequest, TResponse>(Func<IApiHandler<TRequest, TResponse>, IApiHandler<TRequest, TResponse>> around)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var inner = (IApiHandler<TRequest, TResponse>)_handlers[TRequest.Api.Key];
        _handlers.Remove(TRequest.Api.Key);
        _routes.Remove(TRequest.Api.Key);
        Add(around(inner));
    }

    /// <summary>Some of these APIs. The others are advertised as well, and not found.</summary>
    public ApiRegistry Only(params ReadOnlySpan<ApiKey> keys)
    {
        var some = new ApiRegistry(time, buckets) { _all = this };
        foreach (var key in keys)
        {
            some._routes.Add(key, _routes[key]);
        }

        return some;
    }

    public ApiRoute? Find(ApiKey key) => _routes.GetValueOrDefault(key);
}
