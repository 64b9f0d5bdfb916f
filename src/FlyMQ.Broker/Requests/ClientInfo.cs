using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Sasl;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Requests;

/// <summary>The client at the other end of a connection. ApiVersions brings its software's name and version (KIP-511); before, they are unknown.</summary>
public sealed class ClientInfo(long connectionId, string listener, IPEndPoint remote)
{
    /// <summary>The most characters of a name. Kafka does not say how long it may be, and this is kept for each connection and for requests that were slow.</summary>
    internal const int MaxNameLength = 128;

    public long ConnectionId { get; } = connectionId;

    /// <summary>The name of the listener the client came in by; it is answered with addresses of that listener.</summary>
    public string Listener { get; } = listener;

    /// <summary>The listener that the audit trail names, if the client came in by one that is not Kafka's.</summary>
    internal string? AuditedListener { get; init; }

    /// <summary>The client is the admin API. The records that it looks at are not consumed.</summary>
    internal bool IsAdminApi { get; init; }

    /// <summary>The threads for this client's long work.</summary>
    public BrokerThreads Threads { get; set; } = BrokerThreads.OfProcess;

    public IPEndPoint Remote { get; } = remote;

    /// <summary>The client's address, as access rules name it: an IPv4 address is never mapped to IPv6.</summary>
    public IPAddress Address { get; } = remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address;

    /// <summary><see cref="Remote"/> has forwarded the request of a client whose own address is not known.</summary>
    public bool IsProxy { get; init; }

    /// <summary>The address by which access rules decide.</summary>
    internal IPAddress RuledAddress => IsProxy ? AclHost.Unknown : Address;

    /// <summary>The addresses among which a client can choose. What clients share is shared among networks.</summary>
    public IPAddress Network { get => field ??= FailedLogins.NetworkOf(Address); init; }

    /// <summary>As Kafka writes hosts of group members: a slash before the address.</summary>
    public string Host { get; } = "/" + (remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address);

    /// <summary>At most <see cref="MaxNameLength"/> characters of it.</summary>
    public string SoftwareName { get; set => field = Kept(value); } = "unknown";

    /// <inheritdoc cref="SoftwareName"/>
    public string SoftwareVersion { get; set => field = Kept(value); } = "unknown";

    /// <summary>Cancelled when the client has been gone for so long that the broker drops the requests that it has left.</summary>
    internal CancellationToken GivenUp { get; set; }

    /// <summary>The timestamp at which bytes last arrived on the connection while none were waiting. The client may have sent any waiting request as early as that.</summary>
    internal long BusySince { get; set; }

    /// <summary>The timestamp at which the client was told of leaders by an image that may have been out of date.</summary>
    internal long? GotOutdatedImageAt { get; set; }

    /// <summary>The client's socket, which knows of a close before the connection does. Null for a client without one.</summary>
    internal Socket? Socket { get; set; }

    /// <summary>The kind of the listener.</summary>
    public SecurityProtocol Protocol { get; init; }

    /// <summary>The client's authentication; null on a listener without SASL.</summary>
    public SaslSession? Sasl { get; init; }

    /// <summary>The user that the client has authenticated as.</summary>
    public Principal Principal { get; set; } = Principal.Anonymous;

    /// <summary>The client's certificate is from an authority that only the machine trusts. Many may issue any name, so it makes no super user.</summary>
    internal bool HasForeignCertificate { get; set; }

    /// <summary>The rights that the client has used so far.</summary>
    internal KnownAccess Access { get; init; } = new(memory: null);

    /// <summary>The group that the client fetches for.</summary>
    internal FetchingClient Fetching { get; } = new();

    /// <summary>Is called when the connection has ended, after its last request.</summary>
    public Action? Ended { get; set; }

    internal TraceShares Traces { get; } = new();

    /// <summary>Null until the client writes to a replicated partition with acks=all.</summary>
    internal ReplicationWindow? Unreplicated { get; set; }

    /// <summary>The client's quotas; null until there are some.</summary>
    internal KnownQuotas? Quotas { get; set; }

    /// <summary>The beginning of the last request's client id; for log lines.</summary>
    public string? ClientId { get; set => field = value is null ? null : Kept(value); }

    /// <summary>
    /// False while connections are short of memory and one holds requests of this client behind the one that it waits for. Its fetches are answered at once then, with the records there are.
    /// </summary>
    public bool MayWait { get; set; } = true;

    /// <summary>The client as the audit trail names it.</summary>
    public AuditOrigin Origin(string? clientId) => new(Principal.Name, Host[1..], clientId, AuditedListener ?? Listener);

    /// <exception cref="CloseConnectionException">The user that the client has logged in as is deleted.</exception>
    internal void RequireUser()
    {
        if (Sasl is { IsUserDeleted: true })
        {
            throw new CloseConnectionException(UserDeleted);
        }
    }

    /// <summary>The reason to close the connection of a deleted user.</summary>
    internal string UserDeleted => $"The user {Principal.Name} has been deleted.";

    private static string Kept(string told) => told.Length > MaxNameLength ? told[..MaxNameLength] : told;
}
