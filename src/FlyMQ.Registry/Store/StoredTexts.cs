using System.Collections.Immutable;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>Compresses the texts of schemas, and gives them back with all that they refer to.</summary>
public static class StoredTexts
{
    public static ImmutableArray<byte> Compress(ReadOnlySpan<byte> text)
    {
        using var compressed = new MemoryStream();
        using (var zlib = new ZLibStream(compressed, CompressionLevel.Optimal, leaveOpen: true))
        {
            zlib.Write(text);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(compressed.ToArray());
    }

    /// <summary>The text in UTF-8.</summary>
    public static byte[] BytesOf(StoredSchema schema)
    {
        var text = new byte[schema.TextBytes];
        using var zlib = new ZLibStream(
            new MemoryStream(ImmutableCollectionsMarshal.AsArray(schema.Compressed)!, writable: false),
            CompressionMode.Decompress
        );
        zlib.ReadExactly(text);
        return text;
    }

    public static SchemaSource SourceOf(SchemaImage image, StoredSchema schema) =>
        SourceOf(image, (SchemaFormat)schema.Format, Encoding.UTF8.GetString(BytesOf(schema)), schema.References);

    /// <exception cref="SchemaException">The references are past a limit.</exception>
    public static SchemaSource SourceOf(
        SchemaImage image,
        SchemaFormat format,
        string text,
        ImmutableArray<StoredReference> references
    )
    {
        var sources = new Dictionary<Guid, SchemaSource>();
        foreach (var schema in Closure(image, references))
        {
            sources[schema.Fingerprint] = Of(
                (SchemaFormat)schema.Format,
                Encoding.UTF8.GetString(BytesOf(schema)),
                schema.References
            );
        }

        return Of(format, text, references);

        SchemaSource Of(SchemaFormat own, string ownText, ImmutableArray<StoredReference> direct) =>
            new(
                own,
                ownText,
                [.. direct.Select(reference => new SourceReference(reference.Name, sources[reference.Fingerprint]))]
            );
    }

    /// <summary>All that some references lead to, each once and after its own references. Nothing is decompressed.</summary>
    /// <exception cref="SchemaException">They are past a limit.</exception>
    public static List<StoredSchema> Closure(SchemaImage image, ImmutableArray<StoredReference> references)
    {
        var (closure, seen, bytes) = (new List<StoredSchema>(), new HashSet<Guid>(), 0L);
        Visit(references, level: 1);
        return closure;

        void Visit(ImmutableArray<StoredReference> direct, int level)
        {
            foreach (var reference in direct.Where(reference => seen.Add(reference.Fingerprint)))
            {
                var schema = image.Schemas[image.VersionOrNull(reference.Target)!.Id];
                SchemaLimits.RequireReferences(seen.Count, level);
                SchemaLimits.RequireTotalBytes(bytes += schema.TextBytes);
                Visit(schema.References, level + 1);
                closure.Add(schema);
            }
        }
    }
}
