using System.Buffers.Text;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>One file of Protocol Buffers. Its source is a text, or a <c>FileDescriptorProto</c> in base64.</summary>
public sealed class ProtobufSchema : ParsedSchema
{
    /// <param name="sources">The schema comes last, after all that it refers to.</param>
    public ProtobufSchema(IReadOnlyList<SchemaSource> sources, Budget budget)
    {
        // Of two references with one name, the nearer one counts.
        var named = new Dictionary<string, SchemaSource>(StringComparer.Ordinal);
        foreach (var (name, source) in sources.Reverse().SelectMany(source => source.References))
        {
            named.TryAdd(name, source);
        }

        List<ProtoFile> files = [Read(sources[^1].Text, budget)];
        var (imported, read) = (new HashSet<string>(StringComparer.Ordinal), new HashSet<SchemaSource>());
        for (var i = 0; i < files.Count; i++)
        {
            foreach (var path in files[i].Imports.Select(import => import.Path).Where(imported.Add))
            {
                if (!named.TryGetValue(path, out var source))
                {
                    files.Add(
                        BuiltInImports.Covers(path)
                            ? BuiltInImports.FileOf(path, budget)
                            : throw new SchemaException(
                                $"The import {SchemaException.Quote(path)} is none of the schema's references."
                            )
                    );
                }
                else if (read.Add(source))
                {
                    files.Add(Read(source.Text, budget));
                }
            }
        }

        Files = files;
        Flaw = new ProtoLinker(new ProtoNames(), BuiltInImports.Standard, budget).Link(files);
    }

    public override SchemaFormat Format => SchemaFormat.Protobuf;

    public ProtoFile File => Files[0];

    /// <summary>The file, and all that it imports.</summary>
    public IReadOnlyList<ProtoFile> Files { get; }

    /// <summary>Whether its plain text has the entry of a map as a message, so that the indexes of later messages count it.</summary>
    public bool SpellsOutEntries => File.AllMessages.Any(message => message.IsSpelledOut);

    /// <summary>No text of Protobuf that declares anything is base64.</summary>
    public static bool IsDescriptor(string text) => Base64.IsValid(text);

    public override string Print(bool normalize) => new ProtoPrinter(File, normalize).Print();

    public override string PrintMeaning() => Print(normalize: true);

    /// <summary>The schema as a <c>FileDescriptorProto</c> in base64.</summary>
    public string Serialize() => Convert.ToBase64String(DescriptorWriter.Write(File).Span);

    protected override void Compare(
        ParsedSchema writer,
        ComparisonOptions options,
        Incompatibilities found,
        Budget budget
    ) => new ProtoEvolution(found, budget).Check(File, ((ProtobufSchema)writer).File);

    private static ProtoFile Read(string text, Budget budget) =>
        IsDescriptor(text)
            ? new DescriptorReader(budget).Read(Convert.FromBase64String(text))
            : ProtoParser.Parse(text, budget);
}
