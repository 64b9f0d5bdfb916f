using System.Buffers.Binary;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// The tombstones below the cleaned offset in all objects that are left, including those of the trash. No committed range
/// has a value from before one of them. One repair owns it. Its methods throw <see cref="IOException"/>.
/// </summary>
internal sealed class DeletedKeys(TierParts parts, Bucket bucket, TopicIdPartition partition, Offset cleanedBelow)
{
    private const int BytesOfKey = 64;

    private readonly CleanerOptions _options = parts.Cleaner();
    private readonly SipHash _hash = HashWith(parts.NewId().ToByteArray());
    private readonly Dictionary<(ulong, ulong), Offset> _latest = [];

    // The objects whose tombstones are all in the table, by their start. One that has a record for each offset has dropped none.
    private readonly List<(Remnant Remnant, bool HasAllRecords)> _read = [];
    private readonly Dictionary<long, Offset> _doubtfulBelow = [];
    private bool _isFull;

    public async Task ReadAsync(List<Remnant> remnants)
    {
        foreach (var remnant in remnants.Where(each => each.Start < cleanedBelow).OrderBy(each => each.Start))
        {
            if (await DownloadOrNullAsync(remnant).ConfigureAwait(false) is { } data)
            {
                await parts.OnDiskAsync(() => Note(remnant, data)).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Leaves out the remnants that have, or may have, a deleted value or an aborted record.</summary>
    /// <param name="hasReplaced">The cleaner has surely replaced one of them. Then only those stay whose keys' tombstones were all seen.</param>
    public async Task<List<Remnant>> LeaveOutAsync(List<Remnant> chosen, bool hasReplaced)
    {
        List<Remnant> clean = [];
        foreach (var remnant in chosen)
        {
            var isClean = remnant.Start >= cleanedBelow;
            if (
                !isClean
                && !_isFull
                && !(hasReplaced && remnant.End < DoubtfulBelow(remnant.Object.Id.Version))
                && await DownloadOrNullAsync(remnant).ConfigureAwait(false) is { } data
            )
            {
                await parts.OnDiskAsync(() => isClean = IsClean(remnant, data)).ConfigureAwait(false);
            }

            clean.AddRange(isClean ? [remnant] : []);
        }

        return clean;
    }

    private static SipHash HashWith(ReadOnlySpan<byte> secret) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(secret), BinaryPrimitives.ReadUInt64LittleEndian(secret[8..]));

    // Without an index nothing tells how a transaction has ended.
    private static bool MayBeAborted(Remnant remnant, TransactionOutcomes outcomes, in RecordBatchHeader header) =>
        remnant.Aborted is null ? header.IsTransactional : outcomes.IsAborted(header);

    private Task<byte[]?> DownloadOrNullAsync(Remnant remnant)
    {
        parts.Stopping.ThrowIfCancellationRequested();
        return Inventory.OrNullAsync(() => bucket.GetBlocksAsync(partition, remnant.Object, remnant.Blocks));
    }

    /// <summary>The end of the last offsets that may have had a tombstone at a version, which no object has any more.</summary>
    private Offset DoubtfulBelow(long version)
    {
        if (!_doubtfulBelow.TryGetValue(version, out var below))
        {
            var reach = Offset.Zero;
            foreach (var (remnant, _) in _read.Where(r => r.HasAllRecords || r.Remnant.Object.Id.Version <= version))
            {
                below = remnant.Start > reach ? remnant.Start : below;
                reach = Offset.Max(reach, remnant.End);
            }

            _doubtfulBelow[version] = below = reach < cleanedBelow ? cleanedBelow : below;
        }

        return below;
    }

    private void Note(Remnant remnant, byte[] data)
    {
        using var outcomes = TransactionOutcomes.Of(remnant.Aborted ?? []);
        var (records, isUndecided) = (0L, false);
        for (var reader = new RecordBatchReader(data); reader.MoveNext(); )
        {
            var header = reader.Header;
            records += header.RecordCount;
            if (header.IsControl || header.RecordCount == 0 || header.BaseOffset >= cleanedBelow)
            {
                continue;
            }

            if (MayBeAborted(remnant, outcomes, header))
            {
                isUndecided |= remnant.Aborted is null;
                continue;
            }

            using var opened = OpenedBatch.Open(reader.Current, header, _options.MaxOpenedBytes);
            foreach (var record in opened.Records)
            {
                if (record is { IsValueNull: true, IsKeyNull: false } && record.Offset < cleanedBelow && !_isFull)
                {
                    var key = _hash.Of(record.Key);
                    _latest[key] = Offset.Max(_latest.GetValueOrDefault(key), record.Offset);
                    _isFull = _latest.Count > _options.KeyMapBytes / BytesOfKey;
                }
            }
        }

        if (!isUndecided)
        {
            _read.Add((remnant, HasAllRecords: records >= remnant.End - remnant.Start));
        }
    }

    private bool IsClean(Remnant remnant, byte[] data)
    {
        using var outcomes = TransactionOutcomes.Of(remnant.Aborted ?? []);
        var upTo = Offset.Min(remnant.End, cleanedBelow);
        for (var reader = new RecordBatchReader(data); reader.MoveNext() && reader.Header.BaseOffset < upTo; )
        {
            var header = reader.Header;
            if (header.IsControl || header.RecordCount == 0 || header.NextOffset <= remnant.Start)
            {
                continue;
            }

            if (MayBeAborted(remnant, outcomes, header))
            {
                return false;
            }

            using var opened = OpenedBatch.Open(reader.Current, header, _options.MaxOpenedBytes);
            foreach (var record in opened.Records)
            {
                if (
                    record is { IsValueNull: false, IsKeyNull: false }
                    && _latest.GetValueOrDefault(_hash.Of(record.Key)) > record.Offset
                )
                {
                    return false;
                }
            }
        }

        return true;
    }
}
