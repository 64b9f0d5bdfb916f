using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>A subject of the schema registry.</summary>
/// <param name="Versions">The number of those that are not soft-deleted.</param>
/// <param name="Latest">The newest of those; null if there is none.</param>
/// <param name="Operations">What the user may do with it.</param>
public sealed record SubjectInfo(
    string Name,
    int Versions,
    int DeletedVersions,
    SchemaVersionInfo? Latest,
    SchemaSettings Settings,
    IReadOnlyList<string> Operations
);

/// <param name="Type"><c>AVRO</c>, <c>JSON</c> or <c>PROTOBUF</c>.</param>
/// <param name="Deleted">It is soft-deleted.</param>
public sealed record SchemaVersionInfo(string Subject, int Version, int Id, string Guid, string Type, bool Deleted);

/// <summary>One version with its schema.</summary>
/// <param name="Schema">The text, laid out in lines.</param>
/// <param name="ReferencedBy">Up to 100 versions that refer to it, of the subjects that the user may see.</param>
public sealed record SchemaDetail(
    SchemaVersionInfo Info,
    string Schema,
    IReadOnlyList<SchemaReference> References,
    IReadOnlyList<SchemaVersionInfo> ReferencedBy,
    string? Metadata,
    string? RuleSet
);

/// <param name="Name">A type in Avro, the URI of a <c>$ref</c> in JSON Schema, an import in Protobuf.</param>
/// <param name="Version">Null for the latest.</param>
public sealed record SchemaReference(string Name, string Subject, int? Version = null);

/// <summary>A schema to check or to register.</summary>
/// <param name="Type">Null to have it told from the text.</param>
/// <param name="Metadata">A JSON object as a text. Null for that of the latest version.</param>
/// <param name="RuleSet">The same.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record NewSchema(
    string Schema,
    string? Type = null,
    IReadOnlyList<SchemaReference>? References = null,
    string? Metadata = null,
    string? RuleSet = null
);

/// <summary>A version as another registry has it.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ImportSchema(
    int Version,
    int Id,
    string Type,
    string Schema,
    string? Guid = null,
    IReadOnlyList<SchemaReference>? References = null,
    string? Metadata = null,
    string? RuleSet = null
);

/// <param name="Id">Null in a dry run that would add a version.</param>
/// <param name="Added">False if the subject had the schema already.</param>
/// <param name="Deleted">An import has found its version soft-deleted.</param>
public sealed record RegisteredSchema(bool DryRun, string Summary, int Version, int? Id, bool Added, bool Deleted);

/// <summary>Whether a schema may become a subject's next version.</summary>
/// <param name="Problems">Each names a version, a rule and a field.</param>
/// <param name="Diff">The lines of the latest version and of the schema, each after a space, <c>-</c> or <c>+</c>.</param>
public sealed record SchemaCheck(
    bool Compatible,
    string Summary,
    IReadOnlyList<string> Problems,
    IReadOnlyList<string> Diff
);

/// <summary>Two versions side by side.</summary>
/// <param name="Diff">The lines of both, each after a space, <c>-</c> or <c>+</c>.</param>
/// <param name="BackwardProblems">Why <paramref name="To"/> cannot read what <paramref name="From"/> has written.</param>
/// <param name="ForwardProblems">Why <paramref name="From"/> cannot read what <paramref name="To"/> writes.</param>
public sealed record SchemaComparison(
    int From,
    int To,
    IReadOnlyList<string> Diff,
    IReadOnlyList<string> BackwardProblems,
    IReadOnlyList<string> ForwardProblems
);

/// <summary>The settings that hold for a subject, or the global ones.</summary>
/// <param name="Validate">A new schema with a wrong name or default is refused.</param>
/// <param name="Own">The names of the fields that are set here, and not inherited.</param>
public sealed record SchemaSettings(
    string Compatibility,
    string Policy,
    bool Normalize,
    string Mode,
    bool Validate,
    IReadOnlyList<string> Own
);

/// <summary>A field that is null stays as it is. With <c>default</c> it is inherited again.</summary>
/// <param name="Normalize"><c>true</c>, <c>false</c> or <c>default</c>.</param>
/// <param name="Validate">The same.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ChangeSchemaSettings(
    string? Compatibility = null,
    string? Policy = null,
    string? Normalize = null,
    string? Mode = null,
    string? Validate = null
);
