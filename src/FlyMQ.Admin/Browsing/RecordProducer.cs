using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Browsing;

/// <summary>Produces the records of a request in JSON. All are packed into batches before the first is sent.</summary>
internal sealed class RecordProducer(AdminCall call, TopicImage topic, IReadOnlyList<NewRecord> records)
{
    public static QueryParameter Hash { get; } = new("partitioner", Partitioner.About);

    public async Task<ProduceResult> ProduceAsync()
    {
        if (records.Count == 0)
        {
            throw ApiException.Bad("records is empty.");
        }

        var producer = new BatchProducer(call, topic);
        var batches = Pack(producer.Limits);
        var produced = await producer.ProduceAsync(
            batches.ConvertAll(b => (b.Partition, (ReadOnlyMemory<byte>)b.Bytes))
        );
        var results = new ProducedRecord[records.Count];
        foreach (var (batch, result) in batches.Zip(produced))
        {
            foreach (var (i, index) in batch.Places.Index())
            {
                results[index] = new ProducedRecord(batch.Partition, result.Offset + i, result.Error);
            }
        }

        var failed = results.Count(r => r.Error is not null);
        return failed == records.Count ? throw producer.FirstError! : new ProduceResult(call.DryRun, failed, results);
    }

    private List<BatchPacker<int>.Batch> Pack(TopicLimits limits)
    {
        using var packer = new BatchPacker<int>(limits);
        // All records without a key go to one partition, so that they are read in their order.
        var sticky = Partitioner.Any(limits);
        var partitioner = call.Choice(Hash.Name, Partitioner.Names);
        foreach (var (index, record) in records.Index())
        {
            try
            {
                Check(record);
                CheckTime(record);
                var key = RecordBytes.MemoryOf(RecordBytes.FromText(record.Key, record.KeyEncoding));
                packer.Add(
                    index,
                    record.Partition ?? Partitioner.Of(partitioner, key, limits, sticky),
                    record.Timestamp ?? limits.Timestamp,
                    key,
                    RecordBytes.MemoryOf(RecordBytes.FromText(record.Value, record.ValueEncoding)),
                    [.. record.Headers?.Select(RecordBytes.HeaderOf) ?? []]
                );
            }
            catch (Exception error) when (error is FormatException or InvalidDataException)
            {
                var message = $"Record {index + 1} is not accepted, so none was written. {error.Message}";
                throw error is FormatException
                    ? ApiException.Bad(message)
                    : ApiException.Of(ErrorCode.MessageTooLarge, "", message);
            }
        }

        return packer.Take();
    }

    // Retention deletes a record of 1970 at once. A record with an offset was read, and its time is a stored one.
    private static void CheckTime(NewRecord record)
    {
        if (
            record is { Offset: null, Timestamp: { } ms }
            && (WrittenTime.LooksLikeSeconds(ms) || WrittenTime.OfDigits(ms) is not null)
        )
        {
            throw new FormatException(
                $"Its timestamp {ms} looks like seconds or a date. Write the milliseconds since 1970."
            );
        }
    }

    /// <exception cref="FormatException">The record cannot be produced.</exception>
    internal static void Check(NewRecord? record)
    {
        if (record is { Truncated: true })
        {
            throw new FormatException("Its value was truncated when it was read.");
        }

        if (record is null || record.Timestamp < -1 || record.Headers?.Any(h => h is null) == true)
        {
            throw new FormatException("It or one of its headers is null, or its timestamp is below -1.");
        }
    }
}
