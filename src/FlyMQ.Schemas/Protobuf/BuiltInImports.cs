using System.Collections.Frozen;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// The files that a schema may import without a reference, because serializers send none. Google's are embedded from its
/// packages. Of those that no package has, the names, numbers and types are declared here.
/// </summary>
public static class BuiltInImports
{
    private const string DescriptorPath = "google/protobuf/descriptor.proto",
        MetaPath = "confluent/meta.proto";

    private static readonly string[] Folders = ["google/protobuf/", "google/type/", "confluent/"];

    private static readonly Lazy<FrozenDictionary<string, string>> Embedded = new(() =>
        typeof(BuiltInImports).Assembly.GetManifestResourceNames().ToFrozenDictionary(path => path, ResourceOf)
    );

    // Linked once, and never changed afterwards.
    private static readonly Lazy<(ProtoFile Descriptor, ProtoNames Names)> Linked = new(() =>
    {
        var (budget, names) = (Budget.ToParse(), new ProtoNames());
        ProtoFile[] files =
        [
            .. new[] { DescriptorPath, MetaPath }.Select(path => ProtoParser.Parse(TextOf(path)!, budget)),
        ];
        new ProtoLinker(names, standard: names, budget).Link(files);
        return (files[0], names);
    });

    /// <summary>The options that every schema may use: the standard ones, and Confluent's, whose import its registry does not demand.</summary>
    public static ProtoNames Standard => Linked.Value.Names;

    /// <summary>Whether serializers leave out the reference for an import.</summary>
    public static bool Covers(string path) =>
        Array.Exists(Folders, folder => path.StartsWith(folder, StringComparison.Ordinal));

    /// <summary>A file that is not known is empty. All schemas share descriptor.proto, which is large and comes linked.</summary>
    /// <param name="path">One that <see cref="Covers"/> accepts.</param>
    public static ProtoFile FileOf(string path, Budget budget) =>
        path == DescriptorPath ? Linked.Value.Descriptor : ProtoParser.Parse(TextOf(path) ?? "", budget);

    /// <summary>Null for a file that is not known.</summary>
    public static string? TextOf(string path) => Embedded.Value.GetValueOrDefault(path) ?? Declared(path);

    private static string ResourceOf(string path)
    {
        using var reader = new StreamReader(typeof(BuiltInImports).Assembly.GetManifestResourceStream(path)!);
        return reader.ReadToEnd();
    }

    private static string? Declared(string path) =>
        path switch
        {
            MetaPath => $$"""
                syntax = "proto3"; package confluent; import "{{DescriptorPath}}";
                message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
                message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
                extend google.protobuf.FileOptions { Meta file_meta = 1088; }
                extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
                extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
                extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
                extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
                """,
            // The second path is that of the serializer for Node.
            "confluent/type/decimal.proto" or "confluent/types/decimal.proto" => """
                syntax = "proto3"; package confluent.type;
                message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }
                """,
            "confluent/type/variant.proto" => """
                syntax = "proto3"; package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }
                """,
            "google/protobuf/cpp_features.proto" => Features(
                "CppFeatures",
                "cpp = 1000",
                """
                bool legacy_closed_enum = 1; StringType string_type = 2; bool enum_name_uses_string_view = 3; RepeatedType repeated_type = 4;
                enum StringType { STRING_TYPE_UNKNOWN = 0; VIEW = 1; CORD = 2; STRING = 3; }
                enum RepeatedType { REPEATED_TYPE_UNKNOWN = 0; LEGACY = 1; PROXY = 2; }
                """
            ),
            "google/protobuf/java_features.proto" => Features(
                "JavaFeatures",
                "java = 1001",
                """
                bool legacy_closed_enum = 1; Utf8Validation utf8_validation = 2; bool large_enum = 3;
                bool use_old_outer_classname_default = 4; NestInFileClassFeature.NestInFileClass nest_in_file_class = 5;
                enum Utf8Validation { UTF8_VALIDATION_UNKNOWN = 0; DEFAULT = 1; VERIFY = 2; }
                message NestInFileClassFeature { enum NestInFileClass { NEST_IN_FILE_CLASS_UNKNOWN = 0; NO = 1; YES = 2; LEGACY = 3; } }
                """
            ),
            "google/protobuf/go_features.proto" => Features(
                "GoFeatures",
                "go = 1002",
                """
                bool legacy_unmarshal_json_enum = 1; APILevel api_level = 2; StripEnumPrefix strip_enum_prefix = 3;
                OptimizeModeFeature.OptimizeMode optimize_mode = 4;
                enum APILevel { API_LEVEL_UNSPECIFIED = 0; API_OPEN = 1; API_HYBRID = 2; API_OPAQUE = 3; }
                enum StripEnumPrefix {
                  STRIP_ENUM_PREFIX_UNSPECIFIED = 0; STRIP_ENUM_PREFIX_KEEP = 1; STRIP_ENUM_PREFIX_GENERATE_BOTH = 2; STRIP_ENUM_PREFIX_STRIP = 3;
                }
                message OptimizeModeFeature { enum OptimizeMode { OPTIMIZE_MODE_UNSPECIFIED = 0; SPEED = 1; CODE_SIZE = 2; } }
                """
            ),
            "google/protobuf/compiler/plugin.proto" => $$"""
                edition = "2023"; package google.protobuf.compiler; import "{{DescriptorPath}}";
                message Version { int32 major = 1; int32 minor = 2; int32 patch = 3; string suffix = 4; }
                message CodeGeneratorRequest {
                  repeated string file_to_generate = 1; string parameter = 2; Version compiler_version = 3;
                  repeated FileDescriptorProto proto_file = 15; repeated FileDescriptorProto source_file_descriptors = 17;
                }
                message CodeGeneratorResponse {
                  string error = 1; uint64 supported_features = 2; int32 minimum_edition = 3; int32 maximum_edition = 4; repeated File file = 15;
                  enum Feature { FEATURE_NONE = 0; FEATURE_PROTO3_OPTIONAL = 1; FEATURE_SUPPORTS_EDITIONS = 2; }
                  message File { string name = 1; string insertion_point = 2; string content = 15; GeneratedCodeInfo generated_code_info = 16; }
                }
                """,
            _ => null,
        };

    private static string Features(string message, string extension, string members) =>
        $$"""
            edition = "2023"; package pb; import "{{DescriptorPath}}";
            extend google.protobuf.FeatureSet { {{message}} {{extension}}; }
            message {{message}} { {{members}} }
            """;
}
