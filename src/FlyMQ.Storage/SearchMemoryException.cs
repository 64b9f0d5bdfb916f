namespace FlyMQ.Storage;

/// <summary>A search by time has met a batch that needs more memory than the search may take. The caller can search again with more.</summary>
public sealed class SearchMemoryException(long maxBytes) : Exception($"A batch needs more than {maxBytes} bytes to be searched.");
