using System.Globalization;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Jobs;

/// <summary>The first dead jobs of a queue, each with its record if the user can read that.</summary>
internal sealed class DeadJobList
{
    /// <summary>A table shows so many characters of a key or a value.</summary>
    private const int TableChars = 60;

    private readonly List<Entry> _entries = [];

    // The topics that refuse the user are asked once, because the audit trail records each refusal.
    private readonly HashSet<string> _forbidden = [];

    /// <summary>The sentences that say what the list lacks.</summary>
    public List<string> Notes { get; } = [];

    public static async Task<DeadJobList> ReadAsync(Invocation run, long limit)
    {
        var (jobs, last) = await run.Api.ListAsync<DeadJob>(DeadJobCommands.ListPathOf(run), limit);
        var list = new DeadJobList();
        foreach (var job in jobs)
        {
            list._entries.Add(await list.EntryOfAsync(run, job));
        }

        if (last.Next is not null)
        {
            list.Notes.Add("There are more dead jobs. --limit shows them.");
        }

        return list;
    }

    public Action<Utf8JsonWriter> ToJson() =>
        Json.Array(_entries.Select(e => Json.ObjectOf(("job", Json.Of(e.Job)), ("record", Json.Of(e.Record)))));

    public Grid ToTable() =>
        Grid.Of(
            _entries,
            ("dead_job", e => $"{e.Job.Topic}:{e.Job.Partition}:{e.Job.Offset.ToString(CultureInfo.InvariantCulture)}"),
            ("reason", e => e.Job.Reason),
            ("deliveries", e => e.Job.Deliveries),
            ("died", e => DiedOf(e.Job)),
            ("key", e => Shortened(e.Record?.Key, e.Record?.KeyEncoding)),
            ("value", e => e.Record is { } record ? Shortened(record.Value, record.ValueEncoding) : $"({e.Lack})")
        );

    public Grid ToCsv() =>
        Grid.Of(
            _entries,
            ("topic", e => e.Job.Topic),
            ("partition", e => e.Job.Partition),
            ("offset", e => e.Job.Offset),
            ("last_offset", e => e.Job.LastOffset),
            ("count", e => e.Job.Count),
            ("reason", e => e.Job.Reason),
            ("deliveries", e => e.Job.Deliveries),
            ("died", e => DiedOf(e.Job)),
            ("key", e => e.Record?.Key),
            ("value", e => e.Record?.Value),
            ("key_encoding", e => e.Record?.KeyEncoding),
            ("value_encoding", e => e.Record?.ValueEncoding)
        );

    private static Cell DiedOf(DeadJob job) =>
        job.Died?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static string? Shortened(string? text, string? encoding)
    {
        if (text is { Length: > TableChars })
        {
            text = $"{text.AsSpan(0, char.IsHighSurrogate(text[TableChars - 1]) ? TableChars - 1 : TableChars)}…";
        }

        return encoding is null ? text : $"{encoding}:{text}";
    }

    private async Task<Entry> EntryOfAsync(Invocation run, DeadJob job)
    {
        const string gone = "the record is gone",
            forbidden = "no right to read it";
        if (!job.HasRecord)
        {
            var several = $"{job.Count} jobs up to offset {job.LastOffset}, whose records are gone";
            return new Entry(job, Lack: job.Count == 1 ? gone : several);
        }

        if (_forbidden.Contains(job.Topic))
        {
            return new Entry(job, Lack: forbidden);
        }

        // A group with read_uncommitted also gets the records of open and aborted transactions.
        var path = ApiPath
            .Of("topics", job.Topic, "records")
            .With("partition", job.Partition)
            .With("from", job.Offset)
            .With("until", job.Offset + 1)
            .With("isolation", "read_uncommitted")
            .With("max_value_bytes", run.Format == Answer.TableFormat ? 8 * TableChars : null);
        try
        {
            return new Entry(job, (await run.Api.GetAsync<RecordPage>(path)).Records is [var one] ? one : null, gone);
        }
        catch (ApiException error) when (error.Status == 403)
        {
            _forbidden.Add(job.Topic);
            Notes.Add($"The records of {job.Topic} are not shown. {error.Message}");
            return new Entry(job, Lack: forbidden);
        }
        catch (ApiException error) when (error.Status is not null)
        {
            // A job may be dead just because its batch cannot be read, and the others still have to be listed.
            Notes.Add($"The record {job.Topic}:{job.Partition}:{job.Offset} is not shown. {error.Message}");
            run.ExitCode = Exits.Bad;
            return new Entry(job, Lack: "it could not be read");
        }
    }

    /// <param name="Lack">The reason why there is no record, if there is none.</param>
    private sealed record Entry(DeadJob Job, RecordInfo? Record = null, string Lack = "");
}
