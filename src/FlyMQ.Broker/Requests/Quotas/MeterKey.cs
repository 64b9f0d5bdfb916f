namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>The clients that are counted together.</summary>
/// <param name="User">Empty if all users are counted together.</param>
/// <param name="ClientId">The client id, or the address of a connection. Empty if all clients of the user are counted together. Null for those beyond the number that are counted apart.</param>
internal readonly record struct MeterKey(string User, string? ClientId);
