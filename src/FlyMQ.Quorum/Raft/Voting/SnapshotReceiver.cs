using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Puts the chunks of a leader's snapshot together, one snapshot at a time. Safe to call from any thread.
/// </summary>
internal sealed class SnapshotReceiver(VoterParts parts)
{
    private readonly Lock _lock = new();
    private Transfer? _transfer;

    /// <summary>The size of the snapshot that was last refused for lack of room.</summary>
    private int _refusedBytes;

    /// <returns>The snapshot, once it is whole.</returns>
    /// <exception cref="QuorumRefusedException">The chunk is not the next one, or the disk is full.</exception>
    public LogEntry? Add(INodePeer peer, SnapshotChunk chunk)
    {
        if (chunk.Offset == 0)
        {
            RequireRoom(chunk.Bytes.IsEmpty ? _refusedBytes : chunk.TotalBytes);
        }

        if (chunk.Bytes.IsEmpty || Copy(peer, chunk) is not { } bytes)
        {
            return null;
        }

        try
        {
            return new LogEntry(chunk.Last.Term, bytes) { Image = ImageCodec.Decode(bytes) };
        }
        catch (MetadataFormatException error)
        {
            throw new QuorumRefusedException($"it cannot read the snapshot: {error.Message}");
        }
    }

    private void RequireRoom(int bytes)
    {
        if (parts.Applier.HasRoomForSnapshot(bytes))
        {
            _refusedBytes = 0;
            return;
        }

        // The leader logs only its first failure with this node, which may have had another cause.
        if (Interlocked.Exchange(ref _refusedBytes, Math.Max(1, bytes)) == 0)
        {
            parts.Events.SnapshotRefused(parts.Options.Folder);
        }

        throw new QuorumRefusedException("its disk is full");
    }

    private byte[]? Copy(INodePeer peer, SnapshotChunk chunk)
    {
        lock (_lock)
        {
            if (chunk.Offset == 0)
            {
                _transfer?.Closing.Unregister();
                var begun = _transfer = new Transfer(chunk.Term, chunk.Last, new byte[chunk.TotalBytes]);
                // The memory is given back when the leader goes away in the middle.
                begun.Closing = peer.Closed.Register(() => Interlocked.CompareExchange(ref _transfer, null, begun));
            }

            if (
                _transfer is not { } transfer
                || (transfer.Term, transfer.Last, transfer.Received) != (chunk.Term, chunk.Last, chunk.Offset)
            )
            {
                throw new QuorumRefusedException("it has missed a part of the snapshot");
            }

            chunk.Bytes.CopyTo(transfer.Bytes.AsMemory(chunk.Offset));
            transfer.Received += chunk.Bytes.Length;
            if (transfer.Received < transfer.Bytes.Length)
            {
                return null;
            }

            transfer.Closing.Unregister();
            _transfer = null;
            return transfer.Bytes;
        }
    }

    private sealed record Transfer(long Term, LogPosition Last, byte[] Bytes)
    {
        public int Received { get; set; }

        public CancellationTokenRegistration Closing { get; set; }
    }
}
