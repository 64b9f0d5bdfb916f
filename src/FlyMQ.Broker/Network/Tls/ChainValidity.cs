using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>The times in which the certificates of the broker's chain are valid.</summary>
/// <param name="path">The chain's file, for messages.</param>
/// <param name="chain">The broker's certificate, then its issuers.</param>
internal sealed class ChainValidity(string path, IEnumerable<X509Certificate2> chain)
{
    private readonly Period[] _periods = [.. chain.Select(c => new Period(c.Subject, c.NotBefore, c.NotAfter))];

    /// <summary>The time at which the first of them expires.</summary>
    public DateTimeOffset Expiry => _periods.Min(period => period.End);

    /// <summary>A sentence about the first certificate that is not valid; null if all are.</summary>
    public string? ProblemAt(DateTimeOffset now) =>
        Array.Find(_periods, period => !period.Includes(now)) switch
        {
            null => null,
            var period when now > period.End =>
                $"The certificate '{period.Subject}' in {path} expired at {TextOf(period.End)}.",
            var period => $"The certificate '{period.Subject}' in {path} is not valid before {TextOf(period.Begin)}.",
        };

    /// <summary>An invalid issuer is the smaller fault, because clients may know another way to their root.</summary>
    public bool IsWorseThan(ChainValidity other, DateTimeOffset now) => FaultAt(now) > other.FaultAt(now);

    private static string TextOf(DateTimeOffset time) => time.ToString("u", CultureInfo.InvariantCulture);

    private int FaultAt(DateTimeOffset now) =>
        !_periods[0].Includes(now) ? 2
        : Array.Exists(_periods, period => !period.Includes(now)) ? 1
        : 0;

    private sealed record Period(string Subject, DateTimeOffset Begin, DateTimeOffset End)
    {
        public bool Includes(DateTimeOffset time) => time >= Begin && time <= End;
    }
}
