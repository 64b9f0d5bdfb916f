using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Security.Certificates;

/// <summary>The authorities whose certificates clients may show. Each of them is trusted by itself, as in Kafka: an intermediate one needs no root. Safe to use from any thread.</summary>
/// <param name="trusted">Null for those that the machine trusts.</param>
public sealed class ClientAuthorities(X509Certificate2Collection? trusted, TimeProvider time)
{
    /// <summary>The only complaints about a chain that is sound and does not end in a trusted root.</summary>
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    public X509ChainPolicy Policy { get; } = OfflineChains.Policy(trusted);

    /// <summary>The faults of a client's chain; none if the client may come in.</summary>
    /// <param name="chain">Built by <see cref="Policy"/>, and refused by it. The builder checks every link, but accepts only roots as the end of a chain.</param>
    public X509ChainStatusFlags FaultsOf(X509Chain chain)
    {
        var faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
        var shown = chain.ChainElements.Select(e => e.Certificate);
        if (shown.FirstOrDefault(c => trusted?.Any(t => t.RawDataMemory.Span.SequenceEqual(c.RawDataMemory.Span)) == true) is not { } authority)
        {
            return faults == X509ChainStatusFlags.NoError ? X509ChainStatusFlags.PartialChain : faults;
        }

        // The builder may pass over the dates of a chain's last certificate.
        var now = time.GetUtcNow();
        return (faults & ~NoRoot) | (now < authority.NotBefore || now > authority.NotAfter ? X509ChainStatusFlags.NotTimeValid : X509ChainStatusFlags.NoError);
    }
}
