using System.Threading.Channels;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Terminals;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>
/// Sends records in batches, one request at a time, which keeps their order. A batch is what has been read meanwhile,
/// so a typed line leaves at once. No request is repeated, because that could write its records twice.
/// </summary>
internal sealed class RecordSender(AdminCalls api, ApiPath path, ProgressLine progress)
{
    private const int BatchRecords = 5000;
    private const int BatchBytes = 512 * 1024;
    private const int FailuresShown = 5;

    /// <summary>The least time between small batches. The API limits a user's requests, whatever their size.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();

    /// <summary>The batch that the reader fills, until the sender takes it.</summary>
    private List<InputRecord> _open = [];

    private int _openBytes;
    private TaskCompletionSource _taken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The records that the broker has acknowledged.</summary>
    public long Written { get; private set; }

    /// <summary>Sends all records. If the input throws, the records before that are sent first.</summary>
    public async Task SendAsync(
        Func<CancellationToken, IAsyncEnumerable<InputRecord>> input,
        CancellationToken cancellation
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var arrivals = Channel.CreateBounded<bool>(
            new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
        );
        var records = input(stop.Token);
        var token = stop.Token;
        var reading = Task.Run(() => FillAsync(records, arrivals.Writer, token), token);
        try
        {
            await foreach (var _ in arrivals.Reader.ReadAllAsync(cancellation))
            {
                if (Take() is [_, ..] batch)
                {
                    var isSmall = batch.Count < BatchRecords / 2 && batch.Sum(record => record.Bytes) < BatchBytes / 2;
                    var pause = Task.Delay(isSmall ? Linger : TimeSpan.Zero, token);
                    await SendAsync(batch);
                    await Task.WhenAny(pause, reading);
                }
            }

            await reading;
        }
        finally
        {
            await stop.CancelAsync();
        }
    }

    private async Task FillAsync(
        IAsyncEnumerable<InputRecord> records,
        ChannelWriter<bool> arrivals,
        CancellationToken cancellation
    )
    {
        try
        {
            await foreach (var record in records)
            {
                while (TryAdd(record) is { } taken)
                {
                    await taken.WaitAsync(cancellation);
                }

                arrivals.TryWrite(true);
            }
        }
        finally
        {
            arrivals.Complete();
        }
    }

    /// <returns>Null if the record was added. Else a task that ends when the full batch is taken.</returns>
    private Task? TryAdd(InputRecord record)
    {
        lock (_gate)
        {
            if (_open.Count > 0 && (_open.Count == BatchRecords || _openBytes + record.Bytes > BatchBytes))
            {
                return _taken.Task;
            }

            _open.Add(record);
            _openBytes += record.Bytes;
            return null;
        }
    }

    private List<InputRecord> Take()
    {
        lock (_gate)
        {
            var batch = _open;
            _taken.SetResult();
            (_open, _openBytes, _taken) = ([], 0, new(TaskCreationOptions.RunContinuationsAsynchronously));
            return batch;
        }
    }

    private async Task SendAsync(List<InputRecord> batch)
    {
        ProduceResult result;
        try
        {
            var body = new ProduceRecords([.. batch.Select(input => input.Record)]);
            result = await api.SendAsync<ProduceResult>(HttpMethod.Post, path, Json.Of(body));
        }
        catch (ApiException error)
        {
            // The broker numbers the records of each batch from 1.
            var place = batch.Count == 1 ? batch[0].Place : $"the batch that begins with {batch[0].Place}";
            throw new ApiException($"Stopped at {place}: {error.Message}", error.Status, error.Error);
        }

        Written += batch.Count - result.Failed;
        progress.Report($"{Words.Count(Written, "record")} written");
        if (result.Failed > 0)
        {
            var failures = result.Records.Zip(batch).Where(pair => pair.First.Error is not null).Take(FailuresShown);
            throw new IOException(
                $"Stopped after {batch[^1].Place}, because {Words.Count(result.Failed, "record")} failed. "
                    + string.Join(
                        ' ',
                        failures.Select(pair => $"At {pair.Second.Place}: {pair.First.Error!.TrimEnd('.')}.")
                    )
            );
        }
    }
}
