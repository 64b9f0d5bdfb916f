using System.Security.Cryptography;
using System.Text;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Registry.Store;

/// <summary>What all spellings of a schema share, as hashes. Unlike <see cref="SchemaIdentity"/>, it is never stored.</summary>
/// <param name="Text">Null if the schema is too large to be written out. It is then found only by its fingerprint.</param>
/// <param name="Attached">That of metadata and rule set.</param>
/// <param name="Number">See <see cref="Attachments.NumberIn"/>.</param>
/// <param name="SpellsOutEntries">See <see cref="ProtobufSchema.SpellsOutEntries"/>.</param>
public sealed record SchemaMeaning(Guid? Text, Guid Attached, string? Number, bool SpellsOutEntries)
{
    public static SchemaMeaning Of(ParsedSchema parsed, string? metadata, string? ruleSet) =>
        new(
            TextOf(parsed),
            AttachedOf(metadata, ruleSet),
            Attachments.NumberIn(metadata),
            parsed is ProtobufSchema { SpellsOutEntries: true }
        );

    public static Guid AttachedOf(string? metadata, string? ruleSet) =>
        HashOf(Attachments.MeaningOf(metadata, ruleSet));

    private static Guid? TextOf(ParsedSchema parsed)
    {
        try
        {
            return HashOf(parsed.PrintMeaning());
        }
        catch (SchemaException error) when (error.IsTooLarge)
        {
            return null;
        }
    }

    private static Guid HashOf(string text) => new(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16));
}
