namespace FlyMQ.Storage.Backup;

/// <summary>The running broker has changed something that a backup relied on. Another attempt may succeed.</summary>
internal sealed class OvertakenException(string message, Exception? cause = null) : Exception(message, cause);
