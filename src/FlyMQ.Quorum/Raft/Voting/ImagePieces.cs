using System.Collections.Concurrent;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Hands a voter's image to other nodes in pieces, because it may be larger than a frame. It keeps at most one image
/// for each node, until that has the last piece or is gone. Safe to call from any thread.
/// </summary>
internal sealed class ImagePieces(LogApplier applier)
{
    public const int PieceBytes = 4 << 20;

    private readonly ConcurrentDictionary<int, Copy> _copies = new();

    /// <param name="asked">Its index is the number of a piece, from 1.</param>
    /// <exception cref="QuorumRefusedException">The node has to begin again.</exception>
    public ImageAnswer Answer(INodePeer peer, Question asked)
    {
        var copy = asked.Index == 1 ? Begin(peer) : _copies.GetValueOrDefault(peer.NodeId);
        var offset = (asked.Index - 1) * PieceBytes;
        if (copy is null || offset < 0 || offset >= copy.Image.Bytes.Length)
        {
            throw new QuorumRefusedException("it no longer has the image that was being copied");
        }

        var rest = copy.Image.Bytes[(int)offset..];
        if (rest.Length <= PieceBytes)
        {
            End(peer.NodeId, copy);
        }

        return new(copy.Image.Last, rest[..Math.Min(rest.Length, PieceBytes)]) { TotalBytes = copy.Image.Bytes.Length };
    }

    private Copy Begin(INodePeer peer)
    {
        if (_copies.TryGetValue(peer.NodeId, out var abandoned))
        {
            End(peer.NodeId, abandoned);
        }

        var (position, image) = applier.Applied;
        var copy = _copies[peer.NodeId] = new Copy(new(position, ImageCodec.Encode(image)));
        copy.Closing = peer.Closed.Register(() => End(peer.NodeId, copy));
        return copy;
    }

    private void End(int node, Copy copy)
    {
        copy.Closing.Unregister();
        _copies.TryRemove(KeyValuePair.Create(node, copy));
    }

    private sealed class Copy(ImageAnswer image)
    {
        public ImageAnswer Image => image;

        public CancellationTokenRegistration Closing { get; set; }
    }
}
