using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Parsing;
using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>The options of <c>produce</c>. One that could have no effect is refused.</summary>
internal sealed class ProduceOptions
{
    private const string Lines = "lines",
        Json = "json",
        Csv = "csv",
        Files = "files";

    private static readonly Option<string> Input = Inputs
        .Choice(
            "--input",
            "lines: a line is a value. json, csv: whole records, as consume writes them. files: a file is a value.",
            Lines,
            Json,
            Csv,
            Files
        )
        .Or("-i");
    private static readonly Option<bool> Raw = Inputs.Flag(
        "--raw",
        "Keeps the bytes of lines as they are: CR, byte order marks, blank lines, and all that is not UTF-8."
    );
    private static readonly Option<bool> AllRows = Inputs.Flag(
        "--all-rows",
        "Also sends a row of CSV that looks like a spreadsheet's total."
    );
    private static readonly Option<string?> Key = Inputs.Text("--key", "key", "The key of all records.").Or("-k");
    private static readonly Option<string?> Separator = Inputs.Text(
        "--key-separator",
        "text",
        "Each line is a key, this text, and a value."
    );
    private static readonly Option<string> KeyAs = Inputs.Choice(
        "--key-as",
        "Turns the text of keys into these bytes.",
        [RecordViews.Text, .. RecordViews.Encodings]
    );
    private static readonly Option<string> ValueAs = Inputs.Choice(
        "--value-as",
        "The same for the values of lines.",
        [RecordViews.Text, .. RecordViews.Encodings]
    );
    private static readonly Option<string[]> Headers = Inputs
        .Texts("--header", "name=value", "Adds a header to all records.")
        .Or("-H");
    private static readonly Option<long?> Partition = Inputs
        .Number("--partition", "The partition of all records. Else the key decides.", 0)
        .Or("-p");
    private static readonly Option<string> Hash = Inputs.Choice("--partitioner", Partitioner.About, Partitioner.Names);
    private static readonly Option<bool> Repartition = Inputs.Flag(
        "--repartition",
        "Ignores the partitions in JSON or CSV, and lets the keys decide."
    );

    private readonly string _format;
    private readonly string? _separator,
        _keyEncoding,
        _valueEncoding;
    private readonly bool _isRaw,
        _takesAllRows,
        _repartitions;
    private readonly ReadOnlyMemory<byte>? _key;
    private readonly RecordHeader[] _headers;
    private readonly int? _partition;

    /// <exception cref="IOException">The options do not go together.</exception>
    public ProduceOptions(Invocation run)
    {
        (_format, _separator, _isRaw) = (run.Get(Input)!, run.Get(Separator), run.Get(Raw));
        (_keyEncoding, _valueEncoding) = (EncodingOf(KeyAs), EncodingOf(ValueAs));
        (_partition, _repartitions) = ((int?)run.Get(Partition), run.Get(Repartition));
        _takesAllRows = run.Get(AllRows);
        PartitionerName = run.Get(Hash)!;
        var (key, hasRecords) = (run.Get(Key), _format is Json or Csv);
        (bool IsWrong, string Message)[] rules =
        [
            (
                _separator is not null && (_separator.Length == 0 || _format != Lines || key is not null),
                "--key-separator needs a text, and goes neither with --key nor with --input json, csv or files."
            ),
            (_isRaw && hasRecords, "--raw goes neither with --input json nor with csv."),
            (_takesAllRows && _format != Csv, "--all-rows needs --input csv."),
            (_keyEncoding is not null && (key ?? _separator) is null, "--key-as needs --key or --key-separator."),
            (
                _valueEncoding is not null && _format != Lines,
                "--value-as needs --input lines. JSON and CSV have value_encoding."
            ),
            (
                _repartitions && !hasRecords,
                "--repartition needs --input json or csv. Other records go by their keys anyway."
            ),
            (_repartitions && _partition is not null, "--repartition does not go with --partition."),
            (
                PartitionerName != Partitioner.Java && _partition is not null,
                "--partitioner does not go with --partition."
            ),
        ];
        foreach (var (_, message) in rules.Where(rule => rule.IsWrong))
        {
            throw new IOException(message);
        }

        try
        {
            _key = RecordBytes.MemoryOf(RecordViews.Read(key, _keyEncoding));
        }
        catch (FormatException error)
        {
            throw new IOException($"--key {error.Message}", error);
        }

        _headers =
        [
            .. run.All(Headers)
                .Select(text => Inputs.Pair(text, "--header source=import"))
                .Select(header => RecordBytes.HeaderOf(new HeaderInfo(header.Name, header.Value))),
        ];

        string? EncodingOf(Option<string> option) => run.Get(option) is not RecordViews.Text and var name ? name : null;
    }

    public static Option[] All { get; } =
    [Input, Raw, AllRows, Key, Separator, KeyAs, ValueAs, Headers, Partition, Hash, Repartition];

    /// <summary>Whether the input may be in another encoding than UTF-8.</summary>
    public bool IsText => !_isRaw && _format != Files;

    /// <summary>One of <see cref="Partitioner.Names"/>.</summary>
    public string PartitionerName { get; }

    public bool HasWholeFiles => _format == Files;

    /// <summary>The reader of one input.</summary>
    /// <param name="encodesObjects">A schema encodes the values, and takes only objects. So a line end ends no value.</param>
    /// <param name="tell">Gets a sentence about what the user may not expect.</param>
    public IRecordFormat NewFormat(int maxBytes, bool encodesObjects, Action<string> tell) =>
        _format switch
        {
            Json => new JsonFormat(maxBytes),
            Lines when encodesObjects && !_isRaw && (_separator ?? _valueEncoding) is null => new JsonFormat(maxBytes)
            {
                HasValues = true,
            },
            Csv => new CsvFormat(maxBytes) { TakesAllRows = _takesAllRows },
            Files => new FileFormat(maxBytes),
            _ => new LineFormat(maxBytes, _separator, tell)
            {
                IsRaw = _isRaw,
                KeyEncoding = _keyEncoding,
                ValueEncoding = _valueEncoding,
            },
        };

    /// <summary>Adds what the options say about all records.</summary>
    public InputRecord Complete(InputRecord record) =>
        record with
        {
            Key = _key ?? record.Key,
            Headers = record.Headers.Length == 0 ? _headers : [.. record.Headers, .. _headers],
            Partition = _partition ?? (_repartitions ? null : record.Partition),
        };
}
