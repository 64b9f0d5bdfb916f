using System.Globalization;
using System.Text;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>Makes the dead letters of one group and partition, with Kafka's headers (KIP-1191).</summary>
/// <param name="topicId">The id of the source's topic, as tools show it.</param>
public sealed class DeadLetters(string group, Partition source, string topicId, LeaderEpoch epoch)
{
    private const string Prefix = "__dlq.errors.";

    /// <summary>FlyMQ's own header. It tells the topic from a later one of the same name.</summary>
    private const string TopicIdHeader = "flymq-topic-id";

    /// <summary>FlyMQ's own header. A letter has it if the group lists its job as dead too.</summary>
    private const string ListedHeader = "flymq-dead-job";
    private const int ReadBytes = 64 << 10;

    /// <summary>More than the lengths and deltas of a record, or of a header.</summary>
    private const int RecordBytes = 40,
        HeaderBytes = 10;

    /// <summary>Makes one batch with the letters of the first records. May read files.</summary>
    /// <param name="dying">In order.</param>
    /// <param name="maxBytes">The largest batch that the dead-letter topic takes.</param>
    /// <param name="maxOpenedBytes">
    /// Above <see cref="ShareRead.UnclaimedBytes"/>, the records of a larger batch get letters without a copy.
    /// </param>
    /// <returns>The batch, and the number of its letters. That is 0 if the first one needs more bytes to be opened.</returns>
    /// <exception cref="IOException">The first record cannot be read now.</exception>
    public (byte[] Batch, int Count) Make(
        List<DyingRecord> dying,
        ShareRules rules,
        int maxBytes,
        int maxOpenedBytes,
        long nowMs
    )
    {
        using var builder = new RecordBatchBuilder();
        var letters = new Letters(builder, dying, maxBytes, nowMs, rules.ListsDead);
        while (letters.Next is { } next)
        {
            if (!rules.CopiesDeadRecords || !TryCopyFrom(next.Offset, letters, maxOpenedBytes))
            {
                Add(letters, key: null, value: null, []);
            }
        }

        return (builder.RecordCount == 0 ? [] : builder.Build(), builder.RecordCount);
    }

    /// <summary>The record that a letter stands for. Null if it is no letter, or one of another group.</summary>
    public static LetterSource? SourceOf(in FlyMQ.Records.Record letter, string group)
    {
        Dictionary<string, string> said = [];
        string? topicId = null;
        var isListed = false;
        foreach (var header in letter.Headers)
        {
            if (Encoding.UTF8.GetString(header.Key) is var name && name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                said[name[Prefix.Length..]] = Encoding.UTF8.GetString(header.Value);
            }
            else if (name == TopicIdHeader)
            {
                topicId = Encoding.UTF8.GetString(header.Value);

                // It is the first of the broker's headers. Earlier ones are the record's own.
                isListed = false;
            }
            else
            {
                isListed |= name == ListedHeader;
            }
        }

        return
            said.GetValueOrDefault("group") == group
            && said.TryGetValue("topic", out var topic)
            && int.TryParse(
                said.GetValueOrDefault("partition"),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var partition
            )
            && long.TryParse(
                said.GetValueOrDefault("offset"),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var offset
            )
            ? new LetterSource(topic, topicId, partition, offset, isListed)
            : null;
    }

    private static string MessageOf(Death death) =>
        death switch
        {
            Death.Rejected => "Offset rejected by client.",
            Death.Expired => "Record expired.",
            Death.UnreadableDelay => "The header flymq-deliver-at is no time.",
            Death.UnreadableBatch => "The record's batch is too large to be decompressed.",
            _ => "Offset delivery count exceeded the threshold.",
        };

    private static RecordHeader Header(string name, string value) => new(Prefix + name, Encoding.UTF8.GetBytes(value));

    private static long BytesOf(IEnumerable<RecordHeader> headers) =>
        headers.Sum(h => HeaderBytes + (h.RawKey?.Length ?? h.Key.Length) + (h.Value?.Length ?? 0L));

    private static List<RecordHeader> HeadersOf(in FlyMQ.Records.Record record)
    {
        List<RecordHeader> headers = [];
        foreach (var header in record.Headers)
        {
            var value = header.IsValueNull ? default(ReadOnlyMemory<byte>?) : header.Value.ToArray().AsMemory();
            headers.Add(new RecordHeader("", value) { RawKey = header.Key.ToArray() });
        }

        return headers;
    }

    /// <returns>False if there is no record to copy at the offset.</returns>
    private bool TryCopyFrom(long offset, Letters letters, int maxOpenedBytes)
    {
        using var read = ShareRead.Of(source, epoch, offset, ReadBytes, readsCommitted: false);
        if (read.Batches.IsEmpty)
        {
            if (offset < source.View.LogStartOffset.Value)
            {
                return false;
            }

            // The letters so far are written. The records of a whole batch may not fit the bucket's cache at one time.
            letters.IsFull = true;
            return letters.Builder.RecordCount > 0
                ? true
                : throw new IOException($"Offset {offset} cannot be read ({read.Error}).");
        }

        for (var i = 0; i < read.Batches.Length; i++)
        {
            if (read.Batches[i] is not { IsDeliverable: true } batch || !(letters.Next?.Offset <= batch.Last))
            {
                continue;
            }

            using var opened = read.TryOpen(i, maxOpenedBytes);
            if (opened is null)
            {
                AddUnopened(letters, batch, hasClaim: maxOpenedBytes > ShareRead.UnclaimedBytes);
                continue;
            }

            foreach (var record in opened.Records)
            {
                if (record.Offset.Value == letters.Next?.Offset)
                {
                    var key = record.IsKeyNull ? null : record.Key.ToArray();
                    Add(letters, key, record.IsValueNull ? null : record.Value.ToArray(), HeadersOf(record));
                }
            }
        }

        return letters.Next?.Offset != offset;
    }

    private void AddUnopened(Letters letters, ShareBatch batch, bool hasClaim)
    {
        while (letters.Next is { Offset: var offset } && offset >= batch.First && offset <= batch.Last)
        {
            letters.IsFull = !hasClaim;
            if (hasClaim)
            {
                Add(letters, key: null, value: null, []);
            }
        }
    }

    /// <summary>Adds the next letter, or ends the batch. One that fits no batch loses its value, and then the rest.</summary>
    private void Add(Letters letters, byte[]? key, byte[]? value, List<RecordHeader> own)
    {
        var (offset, deliveries, death) = letters.Next!.Value;
        RecordHeader[] added =
        [
            new(TopicIdHeader, Encoding.UTF8.GetBytes(topicId)),
            .. letters.AreListed ? [new RecordHeader(ListedHeader, "listed"u8.ToArray())] : Array.Empty<RecordHeader>(),
            Header("topic", source.Topic),
            Header("partition", source.Id.Partition.ToString(CultureInfo.InvariantCulture)),
            Header("offset", offset.ToString(CultureInfo.InvariantCulture)),
            Header("group", group),
            Header("delivery.count", deliveries.ToString(CultureInfo.InvariantCulture)),
            Header("message", MessageOf(death)),
        ];
        var room = letters.MaxBytes - letters.Builder.UncompressedSize - RecordBytes - BytesOf(added);
        room -= (key?.Length ?? 0) + BytesOf(own);
        var fits = room >= (value?.Length ?? 0);
        if (!fits && letters.Builder.RecordCount > 0)
        {
            letters.IsFull = true;
            return;
        }

        // The broker's headers come last, because the record may have some of the same names.
        letters.Builder.Append(
            letters.NowMs,
            room >= 0 ? key : null,
            fits ? value : null,
            room >= 0 ? [.. own, .. added] : added
        );
    }

    private sealed record Letters(
        RecordBatchBuilder Builder,
        List<DyingRecord> Dying,
        int MaxBytes,
        long NowMs,
        bool AreListed
    )
    {
        public bool IsFull { get; set; }

        public DyingRecord? Next => IsFull || Builder.RecordCount == Dying.Count ? null : Dying[Builder.RecordCount];
    }
}

/// <summary>The place of the record that a dead letter stands for.</summary>
/// <param name="TopicId">Null in a letter that Kafka has written.</param>
/// <param name="IsListed">True if the group has listed the job as dead too.</param>
public readonly record struct LetterSource(string Topic, string? TopicId, int Partition, long Offset, bool IsListed);
