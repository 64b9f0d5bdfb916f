namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>The things that quotas limit.</summary>
public enum QuotaKind
{
    Produce,
    Fetch,
    Request,
    Mutation,
    Connection,
}
