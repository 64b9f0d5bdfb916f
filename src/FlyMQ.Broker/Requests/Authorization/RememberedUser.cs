using System.Net;
using FlyMQ.Security;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>All that access rules know of a client. The broker keeps it to act for that client after its request.</summary>
public sealed record RememberedUser(Principal Principal, IPAddress Address, bool MayBeSuperUser)
{
    private const string UnknownAddress = "?",
        Trusted = "trusted",
        Foreign = "foreign";

    public static RememberedUser Of(ClientInfo client) =>
        new(client.Principal, client.RuledAddress, !client.HasForeignCertificate);

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    public static RememberedUser Parse(string text)
    {
        var parts = text.Split(' ', 3);
        var address = parts[0] == UnknownAddress ? AclHost.Unknown : IPAddress.Parse(parts[0]);
        return new RememberedUser(Principal.Parse(parts[2]), address, parts[1] == Trusted);
    }

    // The metadata stores this text. The principal comes last, because its name may have blanks.
    public override string ToString() =>
        $"{(ReferenceEquals(Address, AclHost.Unknown) ? UnknownAddress : Address)} {(MayBeSuperUser ? Trusted : Foreign)} {Principal}";
}
