using System.Net;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Security;
using FlyMQ.Security.Users;
using QuotaMap = System.Collections.Immutable.ImmutableSortedDictionary<FlyMQ.Metadata.Quotas.QuotaEntity, System.Collections.Immutable.ImmutableSortedDictionary<string, double>>;

namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// Holds clients to their quotas, as Kafka does: a client that was too fast is answered at once, and has to pause before its next request. Without any quota this looks at one field.
/// Thread-safe.
/// </summary>
public sealed class ClientQuotas
{
    /// <summary>Nobody has a quota.</summary>
    public static readonly ClientQuotas None = new(() => ClusterImage.Empty, new QuotaWindows(), TimeProvider.System);

    /// <summary>The reason of THROTTLING_QUOTA_EXCEEDED.</summary>
    public const string Exceeded = "The throttling quota has been exceeded.";

    /// <summary>The longest pause. The client would hold its connection for days if it once sent much more than a small quota allows.</summary>
    internal const int LongestPauseMs = 600_000;

    private readonly Func<ClusterImage> _image;
    private readonly QuotaWindows _windows;
    private readonly TimeProvider _time;
    private readonly Meters[] _meters;
    private readonly long[] _pausedMs = new long[(int)QuotaKind.Connection + 1];

    /// <param name="image">The metadata as they are now.</param>
    /// <param name="windows">The time that quotas look back on.</param>
    /// <param name="time">The clock of requests.</param>
    public ClientQuotas(Func<ClusterImage> image, QuotaWindows windows, TimeProvider time)
    {
        (_image, _windows, _time) = (image, windows, time);
        _meters = [.. Enum.GetValues<QuotaKind>().Select(_ => new Meters(windows))];
    }

    /// <summary>The clients that are counted.</summary>
    internal int Counted => _meters.Sum(m => m.Count);

    private long NowMs => _time.GetTimestamp() / (_time.TimestampFrequency / 1000);

    /// <summary>The time that clients had to pause for a quota, since the start.</summary>
    public TimeSpan Paused(QuotaKind kind) => TimeSpan.FromMilliseconds(Volatile.Read(ref _pausedMs[(int)kind]));

    /// <summary>Counts a request that its handler has done: the bytes of a produce, and the time that the broker has worked for it. Tells the connection how long to pause.</summary>
    public void Count(RequestContext context, ApiKey api)
    {
        if (Quotas is not { } quotas)
        {
            return;
        }

        var producedMs = api == ApiKey.Produce ? Count(quotas, QuotaKind.Produce, context, context.Bytes, isRefusable: false, out _) : 0;
        var workedMs = Math.Min(_windows.SizeMs, Count(quotas, QuotaKind.Request, context, PercentOf(context.Times), isRefusable: false, out _));
        Pause(context, producedMs > workedMs ? QuotaKind.Produce : QuotaKind.Request, Math.Max(producedMs, (int)workedMs));
    }

    /// <summary>Counts the records that a client is about to get, and tells the connection how long to pause.</summary>
    /// <returns>False when the client gets an empty answer instead, and has to ask again after its pause.</returns>
    public bool TryChargeFetch(RequestContext context, long bytes)
    {
        if (Quotas is not { } quotas)
        {
            return true;
        }

        Pause(context, QuotaKind.Fetch, Count(quotas, QuotaKind.Fetch, context, bytes, isRefusable: true, out var isTaken));
        return isTaken;
    }

    /// <summary>Counts partitions that a client is about to create or delete (KIP-599), and tells the connection how long to pause.</summary>
    /// <param name="knowsError">Whether the client's version of the API has the error. Older clients are never refused, and only have to pause.</param>
    /// <returns>False when the client is refused.</returns>
    public bool TryChargePartitions(RequestContext context, int partitions, bool knowsError)
    {
        Pause(context, QuotaKind.Mutation, Spend(context, partitions, knowsError, out var isTaken));
        return isTaken;
    }

    /// <summary>Counts the partitions of a topic that a metadata request is about to create. The connection does not pause, because it also carries the client's records.</summary>
    /// <returns>False when the client is refused.</returns>
    public bool MayAutoCreate(RequestContext context, int partitions)
    {
        Spend(context, partitions, isRefusable: true, out var isTaken);
        return isTaken;
    }

    /// <summary>The most bytes that a client can fetch at once without having to pause. It would ask for more in vain.</summary>
    public int MaxFetchBytes(RequestContext context) =>
        Quotas is { } quotas && AllowanceOf(quotas, QuotaKind.Fetch, context) is { Meter: not null, Limit: var limit }
            ? (int)Math.Min(int.MaxValue, limit * (_windows.Count - 1) * _windows.SizeSeconds)
            : int.MaxValue;

    /// <summary>Counts a connection.</summary>
    /// <returns>Zero when it may go on. Otherwise it is to be closed after this time, and does not count.</returns>
    public TimeSpan Connect(IPAddress address)
    {
        if (Quotas is not { } quotas)
        {
            return TimeSpan.Zero;
        }

        var name = QuotaEntity.NameOf(address);
        if (QuotaLookup.Find(quotas, name) is not { } limit)
        {
            return TimeSpan.Zero;
        }

        while (true)
        {
            if (_meters[(int)QuotaKind.Connection].Of(new MeterKey("", name), NetworkOf(address), NowMs).Count(1, limit, NowMs, isRefusable: true, out var isTaken) is { } pauseMs)
            {
                var pause = isTaken ? 0 : Math.Min(pauseMs, _windows.SizeMs);
                Interlocked.Add(ref _pausedMs[(int)QuotaKind.Connection], pause);
                return TimeSpan.FromMilliseconds(pause);
            }
        }
    }

    // The part of a thread's time in a second, in percent. Waits for records, disks and other clients do not count.
    private double PercentOf(in RequestTimes times) => 100 * Math.Max(0, (_time.GetElapsedTime(times.StartedAt, times.HandledAt)
        - times[RequestStage.BackPressure] - times[RequestStage.Purgatory] - times[RequestStage.FlushWait]).TotalSeconds);

    /// <summary>Null when there are none at all.</summary>
    private QuotaMap? Quotas => _image().Quotas is { IsEmpty: false } quotas ? quotas : null;

    private void Pause(RequestContext context, QuotaKind kind, int pauseMs)
    {
        if (pauseMs > 0)
        {
            pauseMs = Math.Min(pauseMs, LongestPauseMs);
            context.Throttle(pauseMs);
            Interlocked.Add(ref _pausedMs[(int)kind], pauseMs);
            if (kind is QuotaKind.Fetch or QuotaKind.Request)
            {
                // The client's own copy of its id is short, however long the request's is.
                context.Client.Fetching.Pause = new QuotaPause(kind, _time.GetTimestamp(), pauseMs, context.Client.Principal.Name, context.Client.ClientId ?? "");
            }
        }
    }

    private int Spend(RequestContext context, int partitions, bool isRefusable, out bool isTaken)
    {
        isTaken = true;
        if (Quotas is not { } quotas)
        {
            return 0;
        }

        while (true)
        {
            ref var allowance = ref AllowanceOf(quotas, QuotaKind.Mutation, context);
            if (allowance.Meter is null)
            {
                return 0;
            }

            if (allowance.Meter.Spend(partitions, allowance.Limit, NowMs, isRefusable, out isTaken) is { } pauseMs)
            {
                return pauseMs;
            }

            allowance = default;
        }
    }

    private int Count(QuotaMap quotas, QuotaKind kind, RequestContext context, double amount, bool isRefusable, out bool isTaken)
    {
        while (true)
        {
            ref var allowance = ref AllowanceOf(quotas, kind, context);
            if (allowance.Meter is null)
            {
                isTaken = true;
                return 0;
            }

            if (allowance.Meter.Count(amount, allowance.Limit, NowMs, isRefusable, out isTaken) is { } pauseMs)
            {
                return pauseMs;
            }

            allowance = default;
        }
    }

    private ref KnownQuotas.Allowance AllowanceOf(QuotaMap quotas, QuotaKind kind, RequestContext context)
    {
        var client = context.Client;
        var clientId = context.ClientId ?? "";
        var nowMs = NowMs;
        ref var allowance = ref (client.Quotas ??= new KnownQuotas()).Of(kind, quotas, client.Principal, clientId, nowMs);
        if (!allowance.IsKnown)
        {
            allowance = QuotaLookup.Find(quotas, kind, client.Principal.Name, clientId) is var (key, limit)
                ? new KnownQuotas.Allowance(IsKnown: true, _meters[(int)kind].Of(key, OwnerOf(client), nowMs), limit)
                : new KnownQuotas.Allowance(IsKnown: true, null, 0);
        }

        return ref allowance;
    }

    private static string OwnerOf(ClientInfo client) => client.Principal == Principal.Anonymous ? NetworkOf(client.Address) : client.Principal.Name;

    private static string NetworkOf(IPAddress address) => FailedLogins.NetworkOf(address).ToString();
}
