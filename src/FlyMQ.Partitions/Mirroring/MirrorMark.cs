using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>Says that a mirror writes a partition, and nobody else. Once a partition is without one, it stays so.</summary>
/// <param name="IsPromoting">Nothing is copied any more, and producers wait for the abort markers.</param>
public sealed record MirrorMark(string Mirror, bool IsPromoting)
{
    /// <summary>A forced promotion may withdraw the transactions from here on. Null if it would withdraw none.</summary>
    public Offset? UnsavedFrom { get; init; }

    /// <summary>Clients give up after the first of these errors, and try again after the second.</summary>
    public (ErrorCode Error, string Message) Refusal =>
        IsPromoting
            ? (ErrorCode.NotLeaderOrFollower, $"The topic is being promoted from the mirror '{Mirror}'.")
            : (
                ErrorCode.PolicyViolation,
                $"The topic is a copy that the mirror '{Mirror}' writes. Produce to its source, or promote it first."
            );
}
