using System.CommandLine;
using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Records;

namespace FlyMQ.Cli.Schemas;

/// <summary>The schema that a command line names. Only the broker looks into its text.</summary>
internal static class SchemaFile
{
    /// <summary>The broker's limit of 1 MiB, in UTF-32 and with room for its byte order mark.</summary>
    private const int MaxBytes = (4 << 20) + 4;

    private const string StandardInput = "-";

    private static readonly Argument<string> FileName = new("file")
    {
        Description = $"The schema's file, or {StandardInput} for standard input.",
    };

    private static readonly Option<string?> Type = Inputs.Text(
        "--type",
        "avro|json|protobuf",
        "Else by the ending .avsc or .proto, else by the text."
    );

    private static readonly Option<string[]> References = Inputs.Texts(
        "--reference",
        "name=subject[:version]",
        "What a type, a $ref or an import leads to. The latest version by default."
    );

    public static Symbol[] Symbols => [FileName, Type, References];

    /// <exception cref="IOException">The file cannot be read, or is no text.</exception>
    public static async Task<NewSchema> ReadAsync(Invocation run)
    {
        var name = run.Get(FileName);
        var type = run.Get(Type)
            ?? Path.GetExtension(name).ToLowerInvariant() switch
            {
                ".avsc" => "AVRO",
                ".proto" => "PROTOBUF",
                ".avdl" or ".avpr" or ".avro" => throw new IOException(
                    $"{name} is not a schema of Avro in JSON. Make an .avsc file of it, for example with avro-tools."
                ),
                _ => null,
            };
        List<SchemaReference> references = [.. run.All(References).Select(ReferenceOf)];
        await using var file = name == StandardInput ? null : Open(GivenPaths.Read(name, "The file"));
        var text = await TextOfAsync(
            file ?? run.Terminal.Input,
            file is null ? "Standard input" : name,
            run.Cancellation
        );
        return new NewSchema(text, type, references);
    }

    private static FileStream Open(string path) =>
        Directory.Exists(path)
            ? throw new IOException($"{path} is a folder. Name one schema's file.")
            : File.OpenRead(path);

    private static async Task<string> TextOfAsync(Stream input, string name, CancellationToken cancellation)
    {
        var buffer = new InputBuffer(input);
        while (!buffer.HasEnded)
        {
            await buffer.FillAsync(cancellation);
            if (buffer.Unread.Length > MaxBytes)
            {
                throw new IOException($"{name} is too large. A schema may have 1 MiB.");
            }
        }

        var text = WrittenText.Read(buffer.Unread.Span, name);
        return text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
    }

    private static SchemaReference ReferenceOf(string text)
    {
        var (name, target) = Inputs.Pair(text, "address.proto=addresses:1");
        var colon = target.LastIndexOf(':');
        return
            colon > 0
            && int.TryParse(target.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            ? new(name, target[..colon], version)
            : new(name, target.EndsWith(":latest", StringComparison.Ordinal) ? target[..colon] : target);
    }
}
