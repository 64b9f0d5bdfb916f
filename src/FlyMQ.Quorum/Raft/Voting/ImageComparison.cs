using System.Buffers.Binary;
using System.Reflection;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Compares the checksum of this node's image with those of the others at the same index. A node that differs from
/// two that agree stops. Quiet nodes meet at their newest index, and busy ones at the applier's last milestone.
/// </summary>
internal sealed class ImageComparison
{
    /// <summary>
    /// A checksum takes an encoding of the whole image. The pause between two is this many times as long.
    /// </summary>
    private const int PausePerWork = 100;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private static readonly string Release = typeof(ImageComparison)
        .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion
        ?? "";

    private static readonly ImageChecksum None = new(Release, -1, 0);

    private readonly VoterParts _parts;
    private ImageChecksum _newest = None;
    private ImageChecksum _milestone = None;
    private long _comparedIndex;
    private long _reportedIndex;

    public ImageComparison(VoterParts parts)
    {
        _parts = parts;
        parts.Applier.Milestone += applied =>
            ThreadPool.UnsafeQueueUserWorkItem(_ => _milestone = ChecksumOf(applied), state: null);
        QuorumWire.Serve<Question, ImageChecksum>(parts, NodeApi.ImageChecksum, (_, question) =>
            new(At(question.Index))
        );
    }

    public async Task RunAsync()
    {
        using PeerClient first = new(_parts, _parts.Options.OtherVoters[0], 1),
            second = new(_parts, _parts.Options.OtherVoters[1], 1);
        for (var work = TimeSpan.Zero; ; )
        {
            await Task.Delay(_parts.Options.CompareImagesEvery + (PausePerWork * work), _parts.Time, _parts.Ended)
                .ConfigureAwait(false);
            var began = _parts.Time.GetTimestamp();
            var newest = At(_parts.Applier.Index);
            work = _parts.Time.GetElapsedTime(began);
            await CompareAsync(_milestone, first, second).ConfigureAwait(false);
            await CompareAsync(newest, first, second).ConfigureAwait(false);
        }
    }

    // An encoded image ends with its CRC-32C.
    private static ImageChecksum ChecksumOf(AppliedImage applied) =>
        new(
            Release,
            applied.Position.Index,
            BinaryPrimitives.ReadUInt32LittleEndian(ImageCodec.Encode(applied.Image).Span[^4..])
        );

    private ImageChecksum At(long index)
    {
        var (newest, milestone, applied) = (_newest, _milestone, _parts.Applier.Applied);
        return newest.Index == index ? newest
            : milestone.Index == index ? milestone
            : applied.Position.Index == index ? _newest = ChecksumOf(applied)
            : None;
    }

    private async Task CompareAsync(ImageChecksum own, PeerClient first, PeerClient second)
    {
        if (own.Index <= _comparedIndex)
        {
            return;
        }

        var (a, b) = (
            await AskAsync(first, own.Index).ConfigureAwait(false),
            await AskAsync(second, own.Index).ConfigureAwait(false)
        );
        if (a == own || b == own)
        {
            _comparedIndex = own.Index;
        }
        else if (a is not null && a == b)
        {
            var advice =
                $"At index {own.Index} its checksum is {own.Crc:x8}, and theirs is {a.Crc:x8}. Move {_parts.Options.Folder} "
                + "away and start this node again: it then copies the metadata from the others.";
            _parts.Fatal(
                "this node's metadata differs from that of both other nodes",
                new InvalidDataException(advice)
            );
        }
        else if ((a ?? b) is not null && Interlocked.Exchange(ref _reportedIndex, own.Index) != own.Index)
        {
            _parts.Events.ImagesDiffer(a is null ? second.NodeId : first.NodeId, own.Index);
        }
    }

    /// <returns>Null if the node has no checksum that can be compared.</returns>
    private async Task<ImageChecksum?> AskAsync(PeerClient client, long index)
    {
        try
        {
            var answer = await client
                .AskAsync<Question, ImageChecksum>(NodeApi.ImageChecksum, new Question(index), Timeout, _parts.Ended)
                .ConfigureAwait(false);
            return answer.Release == Release && answer.Index == index ? answer : null;
        }
        catch (IOException)
        {
            // The engine's own requests report a node that is away.
            return null;
        }
    }
}
