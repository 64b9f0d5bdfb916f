using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Tiering.Formats;

/// <summary>A range of offsets in the bucket, or a page that lists several. Times are ms since 1970.</summary>
/// <param name="End">The base of the next entry. Compaction may have removed the records before it.</param>
/// <param name="Bytes">Of its batches.</param>
/// <param name="ListBytes">The size of a range's index, or of the page.</param>
/// <param name="FirstTimestampMs">Of its first record; −1 if that has none.</param>
/// <param name="RetainedFromMs">The greatest timestamp, where records without one count with the time of their upload.</param>
public sealed record ManifestEntry(
    bool IsPage,
    ObjectId Id,
    Offset Base,
    Offset End,
    long Bytes,
    int ListBytes,
    long FirstTimestampMs,
    long MaxTimestampMs,
    long RetainedFromMs
)
{
    /// <summary>Its records, without markers.</summary>
    public long Records { get; init; } = End - Base;

    /// <summary>What the tombstones and markers in its cleaned part wait for.</summary>
    public PendingRemovals Removals { get; init; } = PendingRemovals.None;

    /// <summary>It stands for records that were lost with their manifest or page, and has no objects. Reading it fails.</summary>
    public bool IsHole => !IsPage && Bytes == 0;

    public static ManifestEntry OfPage(ObjectId id, ImmutableArray<ManifestEntry> ranges, int pageBytes) =>
        new(
            IsPage: true,
            id,
            ranges[0].Base,
            ranges[^1].End,
            ranges.Sum(range => range.Bytes),
            pageBytes,
            ranges[0].FirstTimestampMs,
            ranges.Max(range => range.MaxTimestampMs),
            ranges.Max(range => range.RetainedFromMs)
        )
        {
            Records = ranges.Sum(range => range.Records),
            Removals = ranges.Aggregate(PendingRemovals.None, (all, range) => all.And(range.Removals)),
        };

    public static void WriteAll(MetadataWriter writer, ImmutableArray<ManifestEntry> entries) =>
        writer.List(entries, static (w, entry) =>
        {
            w.Bool(entry.IsPage);
            TierCodec.Write(w, entry.Id);
            w.Int(entry.Base.Value);
            w.Int(entry.End.Value);
            w.Int(entry.Bytes);
            w.Int(entry.ListBytes);
            w.Int(entry.FirstTimestampMs);
            w.Int(entry.MaxTimestampMs);
            w.Int(entry.RetainedFromMs);
            w.Int(entry.Records);
            // Most entries wait for nothing, and take two bytes for that.
            w.Int(long.MaxValue - entry.Removals.AtMs);
            w.Int(long.MaxValue - entry.Removals.OnceClean.Value);
        });

    public static ImmutableArray<ManifestEntry> ReadAll(ref MetadataReader reader) =>
        reader.List(
            static (ref MetadataReader r) =>
                new ManifestEntry(
                    r.Bool(),
                    TierCodec.ReadId(ref r),
                    new(r.Int()),
                    new(r.Int()),
                    r.Int(),
                    r.Int32(),
                    r.Int(),
                    r.Int(),
                    r.Int()
                )
                {
                    Records = r.Int(),
                    Removals = new(long.MaxValue - r.Int(), new(long.MaxValue - r.Int())),
                }
        );
}

public readonly record struct EpochStart(LeaderEpoch Epoch, Offset Start);

/// <summary>Lists what the bucket has of a partition.</summary>
/// <param name="Entries">Without gaps. Pages come first. Entries below the pointer's start may have been swept.</param>
/// <param name="Producers">At the end of the last entry.</param>
public sealed record Manifest(
    ImmutableArray<ManifestEntry> Entries,
    ImmutableArray<EpochStart> Epochs,
    IReadOnlyList<ProducerSnapshotEntry> Producers
)
{
    public static readonly Manifest Empty = new([], [], []);

    public Offset End => Entries is [.., var last] ? last.End : Offset.Zero;

    /// <summary>So many offsets at the end are known to have no batch of a transaction.</summary>
    public long PlainOffsets { get; init; }

    /// <summary>The offsets of markers and aborted records, which are no lag. Null if none are known. Nobody changes it.</summary>
    public OffsetSpans? Skipped { get; init; }

    /// <summary>Makes a value for <see cref="Skipped"/>.</summary>
    public static OffsetSpans? SkippedOf(IEnumerable<OffsetSpan> spans) =>
        new OffsetSpans(TransactionIndex.SkippedSpans, spans) is { All.Count: > 0 } skipped ? skipped : null;

    /// <summary>Leaves out what lies wholly below an offset.</summary>
    public Manifest From(Offset start) =>
        this with
        {
            Entries = Entries.RemoveAll(entry => entry.End <= start),
            Epochs = Epochs[Math.Max(0, Epochs.Count(epoch => epoch.Start <= start) - 1)..],
        };

    public LeaderEpoch EpochAt(Offset offset) =>
        offset < End && Epochs.Count(epoch => epoch.Start <= offset) is > 0 and var count
            ? Epochs[count - 1].Epoch
            : LeaderEpoch.None;

    /// <inheritdoc cref="Partitions.Tiers.IRemoteLog.EndOfEpoch"/>
    public (LeaderEpoch Epoch, Offset? End)? EndOfEpoch(LeaderEpoch asked) =>
        Epochs.Count(epoch => epoch.Epoch <= asked) switch
        {
            // As in a local log, an epoch before all others ends where they begin.
            0 => Epochs.IsEmpty ? null : (asked, Epochs[0].Start),
            var count => (Epochs[count - 1].Epoch, count < Epochs.Length ? Epochs[count].Start : null),
        };

    public static void Write(MetadataWriter writer, Manifest manifest)
    {
        ManifestEntry.WriteAll(writer, manifest.Entries);
        writer.List(manifest.Epochs, static (w, epoch) =>
        {
            w.Int(epoch.Epoch.Value);
            w.Int(epoch.Start.Value);
        });
        writer.List(manifest.Producers, static (w, entry) =>
        {
            w.Int(entry.ProducerId);
            w.Int(entry.ProducerEpoch);
            w.Int(entry.LastSequence);
            w.Int(entry.LastOffset.Value);
            w.Int(entry.OffsetDelta);
            w.Int(entry.TimestampMs);
            w.Int(entry.CoordinatorEpoch);
        });
        writer.Int(manifest.PlainOffsets);
        if (manifest.Skipped is { } skipped)
        {
            writer.List(skipped.All, static (w, span) =>
            {
                w.Int(span.From.Value);
                w.Int(span.To - span.From);
                w.Int(span.Count);
            });
        }
    }

    public static Manifest Read(ref MetadataReader reader) =>
        new(
            ManifestEntry.ReadAll(ref reader),
            reader.List(static (ref MetadataReader r) => new EpochStart(new(r.Int32()), new(r.Int()))),
            reader.List(
                static (ref MetadataReader r) =>
                    new ProducerSnapshotEntry(
                        r.Int(),
                        (short)r.Int(),
                        r.Int32(),
                        new(r.Int()),
                        r.Int32(),
                        r.Int(),
                        r.Int32(),
                        CurrentTxnFirstOffset: new(-1)
                    )
            )
        )
        {
            PlainOffsets = reader.Int(),
            Skipped = SkippedOf(
                reader.List(
                    static (ref MetadataReader r) =>
                    {
                        var from = new Offset(r.Int());
                        return new OffsetSpan(from, from + r.Int(), r.Int());
                    }
                )
            ),
        };
}
