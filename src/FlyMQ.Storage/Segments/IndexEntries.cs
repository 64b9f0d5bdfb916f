namespace FlyMQ.Storage.Segments;

/// <summary>The number of entries that the indexes of a segment have.</summary>
public readonly record struct IndexEntries(int Offsets, int Times);
