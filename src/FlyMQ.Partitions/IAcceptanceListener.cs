namespace FlyMQ.Partitions;

/// <summary>Hears that a batch has passed the topic's rules, before it is appended and any reader can see it. No lock is held.</summary>
public interface IAcceptanceListener
{
    /// <param name="partition">The partition that is about to append the batch.</param>
    /// <param name="hasHeaders">True if a record has a header. The rules have walked the records, so the listener need not do it again.</param>
    void OnAccepted(Partition partition, bool hasHeaders);
}
