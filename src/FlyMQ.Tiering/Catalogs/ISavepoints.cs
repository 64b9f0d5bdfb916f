using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>Asks the cluster's nodes for a <see cref="Savepoint"/>. One call at a time.</summary>
public interface ISavepoints
{
    /// <summary>Whether the next savepoint would differ from the last one.</summary>
    Task<bool> HaveMovedAsync();

    /// <summary>Has all records that were acknowledged before the call.</summary>
    Task<Savepoint> TakeAsync();
}
