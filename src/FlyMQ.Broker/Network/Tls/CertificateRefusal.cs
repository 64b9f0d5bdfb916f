using System.Net;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>Is told of a client that is refused for its certificate, or for the lack of one.</summary>
/// <param name="subject">Null if the client has shown none that can be read.</param>
internal delegate void CertificateRefusal(IPEndPoint remote, string? subject, string reason);
