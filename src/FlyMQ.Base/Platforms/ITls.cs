using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Base.Platforms;

/// <summary>Where the TLS libraries of the systems differ.</summary>
public interface ITls
{
    /// <summary>The versions for connections between the nodes of a cluster.</summary>
    SslProtocols BetweenNodes { get; }

    /// <summary>Null leaves the choice to the system.</summary>
    CipherSuitesPolicy? CiphersBetweenNodes => null;

    /// <summary>Takes over a certificate whose key is in memory, and returns one that the library accepts.</summary>
    X509Certificate2 ForHandshakes(X509Certificate2 certificate);

    /// <summary>Sets options of all later contexts, where the library is OpenSSL. Only the first call counts.</summary>
    void SetOpenSslOptions(ulong options);
}
