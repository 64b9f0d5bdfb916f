using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Security;

namespace FlyMQ.Hosting.Options;

/// <summary>One named listener.</summary>
/// <param name="Advertised">The address that clients of this listener are told to connect to.</param>
/// <param name="Authenticates">Whether nobody gets in without showing who he is.</param>
public sealed record ListenerOptions(string Name, ListenAddress Address, AdvertisedAddress Advertised, SecurityProtocol Protocol = SecurityProtocol.Plaintext, bool Authenticates = false)
{
    /// <summary>The addresses that the broker binds for this listener.</summary>
    public ListenerBinding Binding => new(Name, Address.Addresses[0], [.. Address.Addresses.Skip(1)], Address.Port, Protocol);

    /// <summary>Whether other machines get in without authentication.</summary>
    public bool IsAnonymous => !Address.IsLoopback && !Authenticates;

    internal static IReadOnlyList<ListenerOptions> Of(OptionValues values)
    {
        var (advertised, protocols) = (values.Get(BrokerKeys.Advertised), values.Get(SecurityKeys.Protocols));
        var needsCertificate = values.Get(TlsKeys.ClientAuth) == ClientCertificates.Required;
        return
        [
            .. values.Get(BrokerKeys.Listeners).Select(l =>
            {
                var protocol = protocols.GetValueOrDefault(l.Key);
                return new ListenerOptions(
                    l.Key, l.Value, advertised.GetValueOrDefault(l.Key, new AdvertisedAddress(l.Value.Host, null)), protocol,
                    protocol.HasSasl || (protocol == SecurityProtocol.Ssl && needsCertificate));
            }),
        ];
    }
}
