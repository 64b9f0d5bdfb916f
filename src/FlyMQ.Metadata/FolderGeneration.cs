using System.Buffers.Binary;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Metadata;

/// <summary>
/// Recognises an old copy of a data folder. A folder begins a new generation at each start, which is part of the
/// incarnation that it registers, and later with each <see cref="AdvanceGeneration"/>. A folder that the cluster has seen
/// further on than it is has gone back in time.
/// </summary>
/// <remarks>
/// The count is durable before the cluster hears it, so no crash makes a folder look old. Broker epochs would not do: they
/// are known only afterwards, and rise without the folder. An incarnation with a count is a UUID of version 8. A process
/// that does not count, such as one of an earlier release, draws one of version 4.
/// </remarks>
/// <param name="Count">0 in a folder that has never counted.</param>
public readonly record struct FolderGeneration(Guid DirectoryId, int Count)
{
    private const int CountingVersion = 8;

    /// <summary>The byte of an incarnation that is 1 if its start has begun no generation.</summary>
    private const int UncountedAt = 7;

    /// <summary>How far a node's folder was when it registered.</summary>
    public static FolderGeneration Of(Guid directoryId, Guid incarnation)
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = incarnation.TryWriteBytes(bytes, bigEndian: true, out _);
        return new(
            directoryId,
            incarnation.Version == CountingVersion ? BinaryPrimitives.ReadInt32BigEndian(bytes) : 0
        );
    }

    /// <summary>The last that the cluster has heard of.</summary>
    public static FolderGeneration Of(BrokerImage? registered) =>
        registered is null ? default
        : registered.Generation > 0 ? new(registered.DirectoryId, registered.Generation)
        : Of(registered.DirectoryId, registered.IncarnationId);

    /// <summary>
    /// Whether a full disk has kept the last process from beginning any generation. A copy from before it then looks like
    /// the folder that it has left, so a clean stop proves nothing.
    /// </summary>
    public static bool IsUncounted(BrokerImage? registered) =>
        registered is { Generation: 0, IncarnationId: { Version: CountingVersion } incarnation }
        && incarnation.ToByteArray(bigEndian: true)[UncountedAt] == 1;

    public bool IsOlderThan(FolderGeneration registered) =>
        DirectoryId == registered.DirectoryId && Count < registered.Count;

    /// <summary>What a starting node withdraws all its replicas with, before it counts the start.</summary>
    /// <param name="image">Has all that was committed before the start.</param>
    /// <param name="isKnownOld">The quorum has found that out by other means.</param>
    /// <returns>Null if the folder is not old.</returns>
    public ReplicaTrouble? TroubleIn(ClusterImage image, int nodeId, bool isKnownOld = false) =>
        isKnownOld || IsOlderThan(Of(image.BrokerOrNull(nodeId))) ? ReplicaTrouble.Old : null;

    /// <summary>The generation that follows.</summary>
    public FolderGeneration Next(FolderGeneration registered) =>
        this with
        {
            Count = (IsOlderThan(registered) ? registered.Count : Count) + 1,
        };

    public Guid ToIncarnation(Guid random, bool isCounted = true)
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = random.TryWriteBytes(bytes, bigEndian: true, out _);
        BinaryPrimitives.WriteInt32BigEndian(bytes, Count);
        bytes[6] = (byte)((CountingVersion << 4) | (bytes[6] & 0x0F));
        bytes[UncountedAt] = isCounted ? (byte)0 : (byte)1;
        return new Guid(bytes, bigEndian: true);
    }
}
