namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>The answer to a client that asks for access. It reads as true when the operation is granted.</summary>
/// <param name="Operations">Every operation that the client may do to the resource, one bit each (KIP-430).</param>
public readonly record struct Access(bool IsGranted, int Operations)
{
    /// <summary>The protocol's value for "not asked for".</summary>
    public const int NotAsked = int.MinValue;

    public static implicit operator bool(Access access) => access.IsGranted;

    /// <summary>The operations for a client that wants to know them.</summary>
    public int OperationsIf(bool asked) => asked ? Operations : NotAsked;
}
