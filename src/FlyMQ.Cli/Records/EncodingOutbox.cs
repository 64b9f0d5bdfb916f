using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Records;

/// <summary>Has the broker encode records with their schemas, and then sends them like any others.</summary>
/// <param name="path">The route that encodes, with the schemas.</param>
/// <param name="inner">Its owner disposes it.</param>
internal sealed class EncodingOutbox(AdminCalls api, ApiPath path, IOutbox inner) : IOutbox
{
    /// <summary>A request to that route has 16 MiB, in which the quotes of JSON are escaped.</summary>
    private const int MaxJsonBytes = 8 << 20;

    private const string IndentedJson =
        "Each line is a record, and this JSON has several. Join them with jq -c . or send one value with --input files. jq -c '.[]' makes a line of each item of an array.";

    private readonly JsonRecords _records = new();

    public int MaxRecordBytes => Math.Min(inner.MaxRecordBytes, MaxJsonBytes);

    /// <inheritdoc cref="EncodedRecords.TakesOnlyObjects"/>
    public bool TakesOnlyObjects { get; private set; }

    /// <summary>Fails if the schemas cannot be used, before any input is read.</summary>
    public static async Task<EncodingOutbox> OpenAsync(AdminCalls api, ApiPath path, IOutbox inner)
    {
        var outbox = new EncodingOutbox(api, path, inner);
        outbox.TakesOnlyObjects = (await outbox.EncodeAsync([])).TakesOnlyObjects;
        return outbox;
    }

    public bool HasRoomFor(in InputRecord record) => _records.HasRoomFor(record);

    public void Add(in InputRecord record, Place place) => _records.Add(record, place);

    public async Task<(int Failed, List<(Place Place, string Error)> Reasons)> SendAsync()
    {
        var all = _records.Take();
        for (var done = 0; done < all.Count; )
        {
            var encoded = await EncodeAsync(all[done..].ConvertAll(pair => pair.Record));
            var (added, problem) = AddAll(encoded.Records.Zip(all.Skip(done).Select(pair => pair.Place)));
            done += added;
            // The records before a bad one are sent.
            var (failed, reasons) = added > 0 ? await inner.SendAsync() : (0, []);
            if ((problem ?? (added == encoded.Records.Count ? encoded.Error : null)) is { } error)
            {
                var isIndented = all[done].Record.Value?.Trim() is "{" or "[";
                reasons.Add((all[done].Place, isIndented ? IndentedJson : error));
            }

            if (reasons.Count > 0)
            {
                return (failed + all.Count - done, reasons);
            }
        }

        return (0, []);
    }

    public void Dispose() => _records.Take();

    /// <returns>The records that the inner outbox has room for, and the reason if it refuses the next.</returns>
    private (int Added, string? Problem) AddAll(IEnumerable<(NewRecord Record, Place Place)> records)
    {
        var added = 0;
        try
        {
            foreach (var (encoded, place) in records)
            {
                var record = new InputRecord(
                    RecordBytes.MemoryOf(RecordBytes.FromText(encoded.Key, encoded.KeyEncoding)),
                    RecordBytes.MemoryOf(RecordBytes.FromText(encoded.Value, encoded.ValueEncoding)),
                    [.. encoded.Headers?.Select(RecordBytes.HeaderOf) ?? []],
                    encoded.Partition,
                    encoded.Timestamp
                );
                if (!inner.HasRoomFor(record))
                {
                    break;
                }

                inner.Add(record, place);
                added++;
            }

            return (added, null);
        }
        catch (Exception error) when (error is InvalidDataException or FormatException)
        {
            return (added, error.Message);
        }
    }

    private Task<EncodedRecords> EncodeAsync(List<NewRecord> records) =>
        api.SendAsync<EncodedRecords>(HttpMethod.Post, path, Json.Of(new ProduceRecords(records)));
}
