using System.Buffers.Text;
using System.Net.Security;
using System.Text;
using FlyMQ.Client.Brokers;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Queues.Consuming;

/// <summary>A checked copy of one consumer's options.</summary>
internal sealed class ConsumerSettings
{
    /// <exception cref="ArgumentException">An option is wrong.</exception>
    public ConsumerSettings(QueueOptions options)
    {
        if (ProblemOf(options) is { } problem)
        {
            throw new ArgumentException(problem, nameof(options));
        }

        try
        {
            Bootstrap = BrokerAddress.ParseList(options.BootstrapServers ?? "");
        }
        catch (FormatException e)
        {
            throw new ArgumentException($"{nameof(options.BootstrapServers)}: {e.Message}", nameof(options), e);
        }

        (Group, Topics, Prefetch) = (options.Group, [.. options.Topics.Distinct()], options.Prefetch);
        var processing =
            options.MaxProcessingTime == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : options.MaxProcessingTime;
        MaxProcessingMs = (long)processing.TotalMilliseconds;
        Connection = new ConnectionSettings(options.ClientId, options.Timeout, TlsOf(options.Tls), options.Login?.Sasl);
        Events = new QueueEvents((options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<QueueConsumer>());
    }

    public BrokerAddress[] Bootstrap { get; }

    public string Group { get; }

    /// <summary>A UUID in Kafka's notation. The client chooses it, and keeps it for life (KIP-1082).</summary>
    public string MemberId { get; } = Base64Url.EncodeToString(Guid.NewGuid().ToByteArray());

    public IReadOnlyList<string> Topics { get; }

    public int Prefetch { get; }

    public long MaxProcessingMs { get; }

    public ConnectionSettings Connection { get; }

    public QueueEvents Events { get; }

    private static string? ProblemOf(QueueOptions options) =>
        options switch
        {
            _ when !IsName(options.Group) => "Group needs the name of a share group.",
            _ when options.Topics.Count == 0 || !options.Topics.All(IsName) => "Topics needs one or more names.",
            _ when !IsName(options.ClientId) => "ClientId needs a name.",
            { Prefetch: < 0 } => "Prefetch is 0 or more.",
            _ when options.MaxProcessingTime < TimeSpan.Zero && options.MaxProcessingTime != Timeout.InfiniteTimeSpan =>
                "MaxProcessingTime is zero or more, or Timeout.InfiniteTimeSpan.",
            { Timeout: { Ticks: <= 0 } or { TotalDays: > 1 } } => "Timeout is above zero, and at most a day.",
            { Tls.ClientCertificates: { Count: > 0 } own } when own.Count(one => one.HasPrivateKey) != 1 =>
                "Exactly one of Tls.ClientCertificates needs its private key.",
            _ => null,
        };

    private static bool IsName(string? name) =>
        !string.IsNullOrWhiteSpace(name) && Encoding.UTF8.GetByteCount(name) <= short.MaxValue;

    private static TlsClient? TlsOf(QueueTls? tls)
    {
        if (tls is null)
        {
            return null;
        }

        var own = tls.ClientCertificates.FirstOrDefault(one => one.HasPrivateKey) is { } leaf
            ? SslStreamCertificateContext.Create(leaf, tls.ClientCertificates, offline: true)
            : null;
        return new TlsClient([.. tls.Authorities], own);
    }
}
