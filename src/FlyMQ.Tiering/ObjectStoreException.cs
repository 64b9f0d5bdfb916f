using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Tiering;

/// <summary>Why a call of an <see cref="IObjectStore"/> has failed.</summary>
public enum ObjectFault
{
    /// <summary>No answer has come, or the store is busy or broken. The outcome is unknown, and a retry may help.</summary>
    Unreachable,

    /// <summary>The store has declined: wrong key, right, clock or bucket. Only an operator can help.</summary>
    Refused,

    /// <summary>The bucket exists, and has no object of that key.</summary>
    Missing,

    /// <summary>The object is not what was written. Its reader finds that, not the store.</summary>
    Damaged,
}

/// <summary>What an operator has to look at after a store has failed.</summary>
public enum StoreCause
{
    /// <summary>The store is busy or broken, or does not keep its promises.</summary>
    Store,
    Address,
    Handshake,
    Certificate,
    Region,
    Bucket,
    Key,
    Secret,
    Right,
    Clock,
    MissingObject,
}

/// <param name="message">Names the object and the reason. It is logged, so it has no secret.</param>
public sealed class ObjectStoreException(ObjectFault fault, string message, Exception? cause = null)
    : IOException(message, cause)
{
    public ObjectStoreException(StoreCause cause, string message, Exception? inner = null)
        : this(FaultOf(cause), message, inner) => Cause = cause;

    public ObjectFault Fault => fault;

    /// <summary>The range whose data or index does not match its checksum; else null.</summary>
    public ObjectId? Damaged { get; init; }

    public StoreCause Cause { get; }

    private static ObjectFault FaultOf(StoreCause cause) =>
        cause switch
        {
            StoreCause.MissingObject => ObjectFault.Missing,
            StoreCause.Address or StoreCause.Store => ObjectFault.Unreachable,
            _ => ObjectFault.Refused,
        };
}
