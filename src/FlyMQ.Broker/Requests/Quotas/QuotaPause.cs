namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>A pause that a quota has given to a connection.</summary>
/// <param name="BeganAt">A timestamp.</param>
public sealed record QuotaPause(QuotaKind Kind, long BeganAt, int PauseMs, string User, string ClientId);
