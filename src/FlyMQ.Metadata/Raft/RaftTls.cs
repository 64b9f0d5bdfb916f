using System.Net.Security;
using System.Security.Authentication;

namespace FlyMQ.Metadata.Raft;

/// <summary>Both sides of a node's mutual TLS: for connections from other nodes, and for its own to them.</summary>
public sealed record RaftTls(SslServerAuthenticationOptions Server, SslClientAuthenticationOptions Client)
{
    /// <summary>Makes every handshake fail. The library always listens, and this is its only way to refuse a connection.</summary>
    internal static RaftTls RefusingAll() => new(
        new SslServerAuthenticationOptions { ServerCertificateSelectionCallback = (_, _) => throw new AuthenticationException("A single node accepts no peer.") },
        new SslClientAuthenticationOptions());
}
