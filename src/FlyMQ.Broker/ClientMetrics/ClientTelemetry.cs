using FlyMQ.Broker.ClientMetrics.Otlp;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Telemetry;
using FlyMQ.Records;
using FlyMQ.Records.Compression;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>
/// Clients' own metrics (KIP-714): who is asked for what, what they said last, and what is passed on. One lock over all clients, held for memory only: a client comes
/// by once in minutes. Subscriptions have a lock of their own. Without subscriptions clients ask once in five minutes and are asked for nothing.
/// </summary>
/// <remarks>
/// A push says everything anew, so what it does not say leaves. We ask for totals, not for differences since the last push: a push that is lost or comes twice then
/// does no harm, and totals are what a page of metrics shows.
/// </remarks>
public sealed class ClientTelemetry
{
    private readonly IMetadataQuorum _metadata;
    private readonly TelemetryLimits _limits;
    private readonly int _nodeId;
    private readonly IClientMetricsForwarder? _forwarder;
    private readonly HeavyWork _heavy;
    private readonly TimeProvider _time;
    private readonly Func<Guid> _newId;
    private readonly TelemetryEvents _events;
    private readonly Lock _lock = new();
    private readonly Lock _subscribing = new();
    private readonly ClientInstances _clients;
    private readonly TelemetryCounters _counters = new();
    private volatile Parsed _parsed = new(TelemetrySubscriptions.None, null);

    internal ClientTelemetry(
        IMetadataQuorum metadata, TelemetryLimits limits, int nodeId, IClientMetricsForwarder? forwarder, HeavyWork heavy, TimeProvider time, Func<Guid> newId,
        ILoggerFactory loggers)
    {
        _metadata = metadata;
        _limits = limits;
        _nodeId = nodeId;
        _forwarder = forwarder;
        _heavy = heavy;
        _time = time;
        _newId = newId;
        _events = new TelemetryEvents(loggers.CreateLogger("FlyMQ.Telemetry"));
        _clients = new ClientInstances(limits.MaxClients, time);
    }

    /// <summary>As they are now.</summary>
    public TelemetryCounters Counters
    {
        get
        {
            lock (_lock)
            {
                return _counters with { };
            }
        }
    }

    /// <summary>Every remembered client, with its last metrics.</summary>
    public IReadOnlyList<ClientFigures> Clients()
    {
        lock (_lock)
        {
            _clients.Expire(_time.GetTimestamp());
            return [.. _clients.All.Select(c => new ClientFigures(c.Identity, c.GroupId, c.IsTerminating, c.Series))];
        }
    }

    /// <summary>The subscription that a client is sent.</summary>
    internal async ValueTask<GetTelemetrySubscriptionsResponse> SubscribeAsync(GetTelemetrySubscriptionsRequest request, RequestContext context)
    {
        var asking = await AskingOfAsync(request.ClientInstanceId == Guid.Empty ? _newId() : request.ClientInstanceId, context).ConfigureAwait(false);
        var now = _time.GetTimestamp();
        ClientSubscription subscription;
        lock (_lock)
        {
            var client = Hear(asking, now);
            if (!client.MayAsk(now))
            {
                _counters.Throttled++;
                return new GetTelemetrySubscriptionsResponse { ErrorCode = ErrorCode.ThrottlingQuotaExceeded };
            }

            subscription = client.Subscription;
        }

        return new GetTelemetrySubscriptionsResponse
        {
            ClientInstanceId = asking.Identity.InstanceId,
            SubscriptionId = subscription.Id,
            RequestedMetrics = [.. asking.Subscriptions.WantedOf(subscription.Matches).Prefixes],
            // The one that is liked best comes first, as in Kafka.
            AcceptedCompressionTypes = [(sbyte)CompressionType.Zstd, (sbyte)CompressionType.Lz4, (sbyte)CompressionType.Gzip, (sbyte)CompressionType.Snappy],
            PushIntervalMs = subscription.IntervalMs,
            TelemetryMaxBytes = _limits.MaxBytes,
            DeltaTemporality = false,
        };
    }

    /// <summary>Takes what a client says of itself.</summary>
    internal async ValueTask<ErrorCode> PushAsync(PushTelemetryRequest request, RequestContext context)
    {
        var (error, client) = await JudgeAsync(request, context).ConfigureAwait(false);
        if (error == ErrorCode.None && request.Metrics.Length == 0)
        {
            error = Take(request, client!, WantedMetrics.None);
        }
        else if (error == ErrorCode.None)
        {
            // The interval between pushes bounds a client's work, but anybody can make up clients.
            using var place = await _heavy.WaitToReadMetricsAsync(context.Client.Network, context.Aborted).ConfigureAwait(false);
            await context.Client.Threads.Heavy.EnterAsync();
            // The subscriptions may have changed during the wait.
            var asking = AskingOf(request.ClientInstanceId, context, Subscriptions());
            error = Take(request, client!, asking.Subscriptions.WantedOf(asking.Subscription.Matches));
        }

        if (error != ErrorCode.None)
        {
            _events.Refused(context.ClientId, KafkaUuid.ToText(request.ClientInstanceId), context.Client.Host, error);
        }

        return error;
    }

    private async ValueTask<(ErrorCode Error, ClientInstance? Client)> JudgeAsync(PushTelemetryRequest request, RequestContext context)
    {
        if (IsReserved(request.ClientInstanceId))
        {
            lock (_lock)
            {
                _counters.InvalidRequest++;
                return (ErrorCode.InvalidRequest, null);
            }
        }

        var asking = await AskingOfAsync(request.ClientInstanceId, context).ConfigureAwait(false);
        var now = _time.GetTimestamp();
        lock (_lock)
        {
            var client = Hear(asking, now);
            var error = Judge(request, client, now);
            client.Pushed(error);
            if (request.Terminating)
            {
                client.Terminate(now);
            }

            return (error, client);
        }
    }

    // In Kafka's order.
    private ErrorCode Judge(PushTelemetryRequest request, ClientInstance client, long now)
    {
        if (client.IsTerminating)
        {
            _counters.InvalidRequest++;
            return ErrorCode.InvalidRequest;
        }

        if (!client.MayPush(now) && !request.Terminating)
        {
            _counters.Throttled++;
            return ErrorCode.ThrottlingQuotaExceeded;
        }

        if (request.SubscriptionId != client.Subscription.Id)
        {
            _counters.UnknownSubscription++;
            return ErrorCode.UnknownSubscriptionId;
        }

        if (request.CompressionType is < (sbyte)CompressionType.None or > (sbyte)CompressionType.Zstd)
        {
            _counters.UnsupportedCompression++;
            return ErrorCode.UnsupportedCompressionType;
        }

        if (request.Metrics.Length > _limits.MaxBytes)
        {
            _counters.TooLarge++;
            return ErrorCode.TelemetryTooLarge;
        }

        return ErrorCode.None;
    }

    private ErrorCode Take(PushTelemetryRequest request, ClientInstance client, WantedMetrics wanted)
    {
        using var data = new PooledBuffer(_limits.MaxBytes);
        var pushed = new PushedMetrics(wanted.Prefixes, _limits.MaxSeriesPerClient);
        var error = Decode(request, data, pushed);
        lock (_lock)
        {
            client.Pushed(error);
            _counters.TooLarge += error == ErrorCode.TelemetryTooLarge ? 1 : 0;
            _counters.Malformed += error == ErrorCode.InvalidRecord ? 1 : 0;
            if (error != ErrorCode.None)
            {
                return error;
            }

            Show(client, wanted, pushed);
            _counters.Pushes++;
            _counters.Bytes += request.Metrics.Length;
        }

        if (_forwarder is not null && wanted.Prefixes.Count > 0 && data.Length > 0)
        {
            Forward(_forwarder, data.WrittenSpan, client.Identity);
        }

        return ErrorCode.None;
    }

    private static ErrorCode Decode(PushTelemetryRequest request, PooledBuffer data, PushedMetrics pushed)
    {
        // No bytes are a message without fields, whatever the codec.
        if (request.Metrics.Length == 0)
        {
            return ErrorCode.None;
        }

        return RecordCompression.TryDecompress((CompressionType)request.CompressionType, request.Metrics, data) switch
        {
            RecordBatchFault.None => MetricsDataReader.TryRead(data.WrittenSpan, pushed) ? ErrorCode.None : ErrorCode.InvalidRecord,
            // Not malformed, which would stop the client's telemetry for good: it may say less the next time.
            RecordBatchFault.DecompressionLimitExceeded => ErrorCode.TelemetryTooLarge,
            _ => ErrorCode.InvalidRecord,
        };
    }

    private void Show(ClientInstance client, WantedMetrics wanted, PushedMetrics pushed)
    {
        // Somebody may have forgotten it in the meantime, or asked it for something else.
        if (!_clients.TryFind(client.Identity.InstanceId, out var present) || present != client || (pushed.Values.Count > 0 && client.Subscription.PrefixesHash != wanted.PrefixesHash))
        {
            return;
        }

        // One series says who it is.
        var room = _limits.MaxSeries - (_clients.SeriesCount - client.SeriesCount) - 1;
        _clients.Change(client, c => _counters.PointsPastLimit += c.Show(pushed, room));
        _counters.PointsUnasked += pushed.Unasked;
        _counters.PointsRepeated += pushed.Repeated;
        _counters.PointsPastClientLimit += pushed.PastLimit;
    }

    private void Forward(IClientMetricsForwarder forwarder, ReadOnlySpan<byte> data, ClientIdentity client)
    {
        // Attributes are added to each resource, and a client may send many empty ones: what they make of it is bounded too.
        if (IdentifiedMetrics.Write(data, client, _nodeId, 4 * _limits.MaxBytes) is { } identified)
        {
            forwarder.Forward(identified);
        }
        else
        {
            forwarder.TooLarge();
        }
    }

    /// <summary>Finds a client's subscription. Parsing subscriptions and matching their patterns is heavy work, because anybody can make up new clients.</summary>
    private async ValueTask<Asking> AskingOfAsync(Guid id, RequestContext context)
    {
        if (QuickAskingOf(id, context) is { } asking)
        {
            return asking;
        }

        using var place = await _heavy.WaitToReadMetricsAsync(context.Client.Network, context.Aborted).ConfigureAwait(false);
        await context.Client.Threads.Heavy.EnterAsync();
        return AskingOf(id, context, Subscriptions());
    }

    /// <returns>Null if there is something to parse or to match.</returns>
    private Asking? QuickAskingOf(Guid id, RequestContext context)
    {
        var (subscriptions, configs) = _parsed;
        if (!ReferenceEquals(_metadata.Image.Configs, configs))
        {
            return null;
        }

        var (identity, subscription) = Find(id, context);
        return subscriptions.Made(subscription) ? new Asking(identity, subscriptions, subscription)
            : subscriptions.HasPatterns ? null
            : new Asking(identity, subscriptions, subscriptions.Match(identity));
    }

    // Patterns are matched without the lock, because other clients would wait.
    private Asking AskingOf(Guid id, RequestContext context, TelemetrySubscriptions subscriptions)
    {
        var (identity, subscription) = Find(id, context);
        return new Asking(identity, subscriptions, subscriptions.Made(subscription) ? subscription : subscriptions.Match(identity));
    }

    private (ClientIdentity Identity, ClientSubscription Subscription) Find(Guid id, RequestContext context)
    {
        lock (_lock)
        {
            return _clients.TryFind(id, out var client) ? (client.Identity, client.Subscription) : (ClientIdentity.Of(id, context), ClientSubscription.None);
        }
    }

    private TelemetrySubscriptions Subscriptions()
    {
        lock (_subscribing)
        {
            var image = _metadata.Image;
            if (!ReferenceEquals(image.Configs, _parsed.Configs))
            {
                _parsed = new Parsed(_parsed.Subscriptions.Of(image), image.Configs);
            }

            return _parsed.Subscriptions;
        }
    }

    private ClientInstance Hear(in Asking asking, long now)
    {
        var (client, evicted) = _clients.Hear(asking.Identity, asking.Subscription, now);
        _counters.Evicted += evicted ? 1 : 0;
        return client;
    }

    // Kafka's reserved uuids: zero, and one, which is the topic of the metadata.
    private static bool IsReserved(Guid id) => id == Guid.Empty || id == new Guid(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    /// <summary>A client, and its subscription among all. A request must not hold it while it waits, because it keeps that version of the subscriptions in memory.</summary>
    private readonly record struct Asking(ClientIdentity Identity, TelemetrySubscriptions Subscriptions, ClientSubscription Subscription);

    /// <summary>The subscriptions, and the image's configurations that they were parsed from.</summary>
    private sealed record Parsed(TelemetrySubscriptions Subscriptions, object? Configs);
}
