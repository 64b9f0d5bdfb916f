using System.Runtime.InteropServices;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>The committed entries after the index that an observer has asked for.</summary>
/// <param name="NeedsImage">The voter's snapshot has replaced them.</param>
internal sealed record FeedAnswer(int? Leader, long Term, bool NeedsImage, IReadOnlyList<LogEntry> Entries)
    : INodeMessage<FeedAnswer>
{
    public static FeedAnswer Read(ref MetadataReader reader) =>
        new(
            reader.Int32() is >= 0 and var leader ? leader : null,
            reader.Int(),
            reader.Bool(),
            reader.List(static (ref r) => new LogEntry(r.Int(), ImmutableCollectionsMarshal.AsArray(r.Bytes())))
        );

    public void Write(MetadataWriter writer)
    {
        writer.Int(Leader ?? -1);
        writer.Int(Term);
        writer.Bool(NeedsImage);
        writer.List(Entries, static (w, entry) =>
        {
            w.Int(entry.Term);
            w.Bytes(entry.Payload.Span);
        });
    }
}

/// <summary>A voter's whole image, or one of its <see cref="ImagePieces"/>.</summary>
internal sealed record ImageAnswer(LogPosition Last, ReadOnlyMemory<byte> Bytes) : INodeMessage<ImageAnswer>
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>The size of the image of which this is a piece.</summary>
    public int TotalBytes { get; init; }

    /// <returns>The whole image.</returns>
    /// <exception cref="IOException">The voter has not given all of it.</exception>
    public static async Task<ImageAnswer> AskAsync(PeerClient voter, CancellationToken cancellation)
    {
        var first = await PieceAsync(number: 1).ConfigureAwait(false);
        if (first.Bytes.Length >= first.TotalBytes)
        {
            return first;
        }

        var whole = new byte[first.TotalBytes];
        first.Bytes.CopyTo(whole);
        for (var (number, offset) = (2, first.Bytes.Length); offset < whole.Length; number++)
        {
            var piece = await PieceAsync(number).ConfigureAwait(false);
            if (piece.Last != first.Last || piece.TotalBytes != whole.Length)
            {
                throw new IOException("it has sent a piece of another image");
            }

            piece.Bytes.CopyTo(whole.AsMemory(offset));
            offset += piece.Bytes.Length;
        }

        return first with
        {
            Bytes = whole,
        };

        Task<ImageAnswer> PieceAsync(int number) =>
            voter.AskAsync<Question, ImageAnswer>(NodeApi.CopyImage, new Question(number), Timeout, cancellation);
    }

    public static ImageAnswer Read(ref MetadataReader reader) =>
        new(new LogPosition(reader.Int(), reader.Int()), ImmutableCollectionsMarshal.AsArray(reader.Bytes()))
        {
            TotalBytes = reader.Int32(),
        };

    public LogEntry ToSnapshot() => new(Last.Term, Bytes) { Image = ImageCodec.Decode(Bytes.Span) };

    public void Write(MetadataWriter writer)
    {
        writer.Int(Last.Index);
        writer.Int(Last.Term);
        writer.Bytes(Bytes.Span);
        if (TotalBytes > 0)
        {
            writer.Int(TotalBytes);
        }
    }
}

internal sealed record StatusAnswer(QuorumStatus Status) : INodeMessage<StatusAnswer>
{
    public static StatusAnswer Read(ref MetadataReader reader) =>
        new(
            new QuorumStatus(
                reader.Int32(),
                reader.Int(),
                reader.Int(),
                reader.List(static (ref r) => new QuorumReplica(r.Int32(), r.Bool(), r.Int(), r.Int(), r.Int()))
            )
        );

    public void Write(MetadataWriter writer)
    {
        writer.Int(Status.LeaderId);
        writer.Int(Status.Term);
        writer.Int(Status.CommitIndex);
        writer.List(Status.Replicas, static (w, replica) =>
        {
            w.Int(replica.NodeId);
            w.Bool(replica.IsVoter);
            w.Int(replica.LastIndex);
            w.Int(replica.HeardAtMs);
            w.Int(replica.CaughtUpAtMs);
        });
    }
}
