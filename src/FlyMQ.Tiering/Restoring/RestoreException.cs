using FlyMQ.Protocol;

namespace FlyMQ.Tiering.Restoring;

/// <summary>A restore cannot be done as it was asked for. Nothing was changed.</summary>
public sealed class RestoreException(ErrorCode error, string message) : IOException(message)
{
    public ErrorCode Error => error;
}
