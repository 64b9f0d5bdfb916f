namespace FlyMQ.Base.Files;

/// <summary>Something the file system needs has run out and may come back. Nothing is damaged or lost: the call may be repeated.</summary>
public abstract class StorageShortageException(string message, Exception? inner = null) : IOException(message, inner);
