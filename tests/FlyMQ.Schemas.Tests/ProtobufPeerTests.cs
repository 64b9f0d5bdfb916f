using FlyMQ.Schemas.Protobuf;
using Google.Protobuf.Reflection;

namespace FlyMQ.Schemas.Tests;

/// <summary>Holds our parser to that of protobuf-net, on the files of Google that this library carries.</summary>
public sealed class ProtobufPeerTests
{
    private const string Prefix = "ProtoBuf.google.";

    private static readonly string[] Paths =
    [
        .. typeof(FileDescriptorSet)
            .Assembly.GetManifestResourceNames()
            .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(name => $"google/{name[Prefix.Length..^".proto".Length].Replace('.', '/')}.proto"),
    ];

    private static readonly Lazy<Values.ValueCodec> Descriptors = new(() =>
        Codecs.Of(SchemaFormat.Protobuf, TextOf("google/protobuf/descriptor.proto"))
    );

    public static TheoryData<string> Files => [.. Paths];

    [Theory]
    [MemberData(nameof(Files))]
    public void A_descriptor_that_the_other_library_has_written_is_decoded_and_encoded_again(string path)
    {
        var codec = Descriptors.Value;
        var theirs = Parse(path);
        using var written = new MemoryStream();
        FileDescriptorSet.Serializer.Serialize(written, theirs);

        var json = codec.Decode([0, .. written.ToArray()]);
        var again = FileDescriptorSet.Serializer.Deserialize<FileDescriptorSet>(codec.Encode(json).AsSpan(1));

        Assert.Contains(
            $$"""{"name":"{{path}}","package":"{{theirs.Files[0].Package}}",""",
            json,
            StringComparison.Ordinal
        );
        using var rewritten = new MemoryStream();
        FileDescriptorSet.Serializer.Serialize(rewritten, again);
        Assert.Equal(written.ToArray(), rewritten.ToArray());
    }

    [Theory]
    [MemberData(nameof(Files))]
    public void Both_parsers_make_the_same_descriptor(string path)
    {
        var (theirs, sources) = (Parse(path), new Dictionary<string, SchemaSource>());
        SchemaSource SourceOf(FileDescriptorProto file) =>
            sources.GetValueOrDefault(file.Name)
            ?? (
                sources[file.Name] = new(
                    SchemaFormat.Protobuf,
                    TextOf(file.Name),
                    [
                        .. file.Dependencies.Select(name => new SourceReference(
                            name,
                            SourceOf(theirs.Files.Single(other => other.Name == name))
                        )),
                    ]
                )
            );
        var source = SourceOf(theirs.Files[0]);

        var ours = (ProtobufSchema)ParsedSchema.Parse(source);
        var fromDescriptor = ParsedSchema.Parse(
            new(SchemaFormat.Protobuf, Serialize(theirs.Files[0]), source.References)
        );

        Assert.Null(ours.Flaw);
        Assert.Equal(Outline(theirs.Files[0]), Outline(Deserialize(ours.Serialize())));
        // The other library leaves out the options of descriptor.proto that only Google's compiler reads.
        if (path != "google/protobuf/descriptor.proto")
        {
            var fromOurs = ParsedSchema.Parse(new(SchemaFormat.Protobuf, ours.Serialize(), source.References));
            Assert.Equal(fromOurs.Print(normalize: false), fromDescriptor.Print(normalize: false));
        }
    }

    // Google.Protobuf.Tools, which FlyMQ's files come from, lacks these.
    private static readonly string[] NotInGooglesPackage =
    [
        "google/protobuf/cpp_file_options.proto",
        "google/protobuf/cpp_options.proto",
        "google/protobuf/json_enumvalue_options.proto",
        "google/protobuf/json_options.proto",
    ];

    [Fact]
    public void Each_of_its_files_for_which_serializers_send_no_reference_is_built_in() =>
        Assert.All(Paths.Where(BuiltInImports.Covers).Except(NotInGooglesPackage), path =>
        {
            var ours = (ProtobufSchema)Some.Exactly(SchemaFormat.Protobuf, BuiltInImports.TextOf(path)!);

            Assert.Null(ours.Flaw);
            Assert.Empty(Outline(Parse(path).Files[0]).Except(Outline(Deserialize(ours.Serialize()))));
        });

    private static string TextOf(string path) =>
        new StreamReader(
            typeof(FileDescriptorSet).Assembly.GetManifestResourceStream($"ProtoBuf.{path.Replace('/', '.')}")!
        ).ReadToEnd();

    private static FileDescriptorSet Parse(string path)
    {
        var set = new FileDescriptorSet();
        set.Add(path, source: new StringReader(TextOf(path)));
        set.Process();
        Assert.DoesNotContain(set.GetErrors(), error => error.IsError);
        return set;
    }

    private static string Serialize(FileDescriptorProto file)
    {
        using var bytes = new MemoryStream();
        FileDescriptorSet.Serializer.Serialize(bytes, file);
        return Convert.ToBase64String(bytes.ToArray());
    }

    private static FileDescriptorProto Deserialize(string base64) =>
        FileDescriptorSet.Serializer.Deserialize<FileDescriptorProto>(
            new MemoryStream(Convert.FromBase64String(base64))
        );

    private static IEnumerable<string> Outline(FileDescriptorProto file) =>
        [
            file.Package,
            .. file.Dependencies,
            .. file.MessageTypes.SelectMany(message => Outline(message, "")),
            .. file.EnumTypes.SelectMany(type => Outline(type, "")),
            .. file.Extensions.Select(field => Outline(field, "")),
            .. file.Services.SelectMany(
                service => service.Methods,
                (service, method) => $"{service.Name} {method.Name} {method.InputType} {method.OutputType}"
            ),
        ];

    private static IEnumerable<string> Outline(DescriptorProto message, string outer) =>
        [
            $"{outer}{message.Name} {message.Options?.MapEntry == true}",
            .. message.Fields.Select(field =>
                $"{Outline(field, outer + message.Name)} {(field.ShouldSerializeOneofIndex() ? message.OneofDecls[field.OneofIndex].Name : "")}"
            ),
            .. message.NestedTypes.SelectMany(inner => Outline(inner, $"{outer}{message.Name}.")),
            .. message.EnumTypes.SelectMany(inner => Outline(inner, $"{outer}{message.Name}.")),
        ];

    private static IEnumerable<string> Outline(EnumDescriptorProto type, string outer) =>
        type.Values.Select(value => $"{outer}{type.Name} {value.Name} {value.Number}");

    private static string Outline(FieldDescriptorProto field, string outer) =>
        $"{outer} {field.Name} {field.JsonName} {field.Number} {field.label} {field.type} {field.TypeName} {field.Extendee} {field.Proto3Optional}";
}
