namespace FlyMQ.Metadata.Tiers;

/// <summary>A topic's folder in the bucket, from which a restored partition reads until it has its own copies.</summary>
/// <param name="Root">The beginning of its cluster's keys, with the last slash; <see cref="Here"/> for this cluster.</param>
public readonly record struct TierSource(string Root, Guid TopicId)
{
    public const string Here = "";
}
