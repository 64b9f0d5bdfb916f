using System.Net.Security;

namespace FlyMQ.Quorum.Raft;

/// <summary>Both sides of a node's mutual TLS: for connections from other nodes, and for its own to them.</summary>
public sealed record RaftTls(SslServerAuthenticationOptions Server, SslClientAuthenticationOptions Client);
