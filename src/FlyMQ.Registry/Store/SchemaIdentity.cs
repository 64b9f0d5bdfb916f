using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;

namespace FlyMQ.Registry.Store;

/// <summary>The hashes by which the registry knows a schema. They are stored, so what they cover never changes.</summary>
internal static class SchemaIdentity
{
    /// <summary>The first half of a SHA-256 over format, printed text, references, metadata and rule set.</summary>
    public static Guid FingerprintOf(
        SchemaRequest request,
        string printed,
        IReadOnlyCollection<StoredReference> references
    )
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Append(hash, (int)request.Format);
        AppendWithLength(printed);
        Append(hash, references.Count);
        foreach (var reference in references)
        {
            AppendWithLength(reference.Name);
            AppendWithLength(reference.Target.Subject);
            Append(hash, reference.Target.Version);
            hash.AppendData(reference.Fingerprint.ToByteArray(bigEndian: true));
        }

        AppendWithLength(request.Metadata ?? "");
        AppendWithLength(request.RuleSet ?? "");
        return new Guid(hash.GetHashAndReset().AsSpan(0, 16), bigEndian: true);

        void AppendWithLength(string text)
        {
            Append(hash, text.Length);
            Append(hash, text);
        }
    }

    /// <summary>The MD5 of the text, followed by each reference's name, subject and version, and by metadata and rule set. It protects nothing.</summary>
    public static Guid GuidOf(SchemaRequest request, string text, ImmutableArray<StoredReference> references)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        Append(hash, text);
        foreach (var reference in references)
        {
            Append(hash, reference.Name + reference.Target.Subject);
            Append(hash, reference.Target.Version);
        }

        Append(hash, request.Metadata + request.RuleSet);
        return new Guid(hash.GetHashAndReset(), bigEndian: true);
    }

    private static void Append(IncrementalHash hash, string text) => hash.AppendData(Encoding.UTF8.GetBytes(text));

    private static void Append(IncrementalHash hash, int number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        hash.AppendData(bytes);
    }
}
