using FlyMQ.Base.Text;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Records;

/// <summary>
/// Sends the records of inputs, one request at a time, which keeps their order. No request is repeated, because that
/// could write its records twice. The broker repeats the batches for which that is safe.
/// </summary>
/// <param name="complete">Adds what the options say about all records.</param>
internal sealed class RecordSender(
    IOutbox outbox,
    Func<InputRecord, InputRecord> complete,
    ProgressLine progress,
    CancellationToken cancellation
)
{
    private const int FailuresShown = 5;

    /// <summary>A record waits this long for others, if the input is slow. The API limits a user's requests.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(100);

    private int _waiting;
    private Place _first,
        _last;
    private Task _lingering = Task.CompletedTask;

    /// <summary>The records that the broker has acknowledged.</summary>
    public long Written { get; private set; }

    /// <summary>Reads an input to its end. The records before a bad one are sent, and then it throws.</summary>
    /// <param name="name">The input's name in messages.</param>
    public async Task AddAsync(Stream stream, string name, IRecordFormat format)
    {
        var (input, isAdding) = (new InputBuffer(stream), false);
        try
        {
            while (!input.HasEnded)
            {
                var filling = input.FillAsync(cancellation);
                if (_waiting > 0 && await Task.WhenAny(_lingering, filling) == _lingering)
                {
                    await FlushAsync();
                }

                await filling;
                while (format.Read(input) is { } read)
                {
                    var record = complete(read);
                    if (!outbox.HasRoomFor(record))
                    {
                        await FlushAsync();
                    }

                    isAdding = true;
                    Add(record, new Place(name, format.Line));
                    isAdding = false;
                }
            }
        }
        catch (NoTextException error)
        {
            await FlushAsync();
            throw new InvalidDataException($"{name} {error.Fault} --raw and --input files send any bytes.", error);
        }
        catch (Exception error) when (error is InvalidDataException or FormatException)
        {
            await FlushAsync();
            var place = new Place(name, format.Line);
            throw new InvalidDataException(
                $"{(isAdding ? $"Stopped at {place}" : place.Subject)}: {error.Message}",
                error
            );
        }
    }

    /// <summary>Sends the records that wait.</summary>
    /// <exception cref="IOException">Some were not written.</exception>
    public async Task FlushAsync()
    {
        if (_waiting == 0)
        {
            return;
        }

        var count = _waiting;
        _waiting = 0;
        try
        {
            var (failed, reasons) = await outbox.SendAsync();
            Written += count - failed;
            progress.Report($"{Words.Count(Written, "record")} written");
            if (failed > 0)
            {
                var shown = reasons
                    .Take(FailuresShown)
                    .Select(reason => $"At {reason.Place}: {reason.Error.TrimEnd('.')}.");
                throw new IOException(
                    $"Stopped after {_last}, because {Words.Count(failed, "record")} failed. {string.Join(' ', shown)}"
                );
            }
        }
        catch (ApiException error)
        {
            // The broker numbers the records of each request from 1.
            var place = count == 1 ? $"{_first}" : $"the batch that begins with {_first}";
            throw new ApiException($"Stopped at {place}: {error.Message}", error.Status, error.Error);
        }
    }

    private void Add(in InputRecord record, Place place)
    {
        outbox.Add(record, place);
        if (_waiting++ == 0)
        {
            (_first, _lingering) = (place, Task.Delay(Linger, cancellation));
        }

        _last = place;
    }
}
