using System.Text;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Reading;

namespace FlyMQ.Admin.Routes;

/// <summary>Stored schemas as lines for people. Its methods parse, so they run as <see cref="SchemaWork"/>.</summary>
internal static class SchemaDiffs
{
    public static IReadOnlyList<string> LinesOf(StoredSchema schema) =>
        SchemaLayout.LinesOf((SchemaFormat)schema.Format, Encoding.UTF8.GetString(StoredTexts.BytesOf(schema)));

    /// <param name="before">Null for a subject's first schema.</param>
    public static IReadOnlyList<string> Of(StoredSchema? before, StoredSchema after) =>
        LineDiff.Of(before is null ? [] : AllOf(before), AllOf(after));

    // Two versions may differ in nothing but these.
    private static List<string> AllOf(StoredSchema schema) =>
        [
            .. schema.References.Select(one =>
                $"// reference {one.Name}: {one.Target.Subject}, version {one.Target.Version}"
            ),
            .. schema.Metadata is null ? [] : new[] { $"// metadata {schema.Metadata}" },
            .. schema.RuleSet is null ? [] : new[] { $"// ruleSet {schema.RuleSet}" },
            .. LinesOf(schema),
        ];
}
