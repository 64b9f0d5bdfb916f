using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Records;

/// <summary>Tells on standard error why keys and values are shown as bytes. Many records have the same reason, so each is told once.</summary>
internal sealed class DecodingNotes(Terminal terminal)
{
    private const int MaxReasons = 10;

    private readonly HashSet<string> _told = [];
    private long _records;

    public void Add(RecordInfo record)
    {
        _records += (record.KeyError ?? record.ValueError) is null ? 0 : 1;
        Tell(record, "key", record.KeyError);
        Tell(record, "value", record.ValueError);
    }

    public void TellCount()
    {
        if (_records > 1)
        {
            terminal.Tell($"flymq-cli: {_records} records were not decoded. --output json has the reason for each.");
        }
    }

    private void Tell(RecordInfo record, string part, string? reason)
    {
        if (reason is not null && _told.Count < MaxReasons && _told.Add(reason))
        {
            terminal.Tell(
                $"flymq-cli: The {part} at offset {record.Offset} of partition {record.Partition} is shown as bytes. {reason}"
            );
        }
    }
}
