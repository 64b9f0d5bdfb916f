using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace FlyMQ.Security.Audit;

/// <summary>
/// The accesses that a connection has been granted and that are in the trail already, so that its next requests do no audit work. Each connection has one, and one request uses it at a time.
/// Keeps a hash of each access instead of names, which clients make up.
/// </summary>
public sealed class RecordedAccesses
{
    /// <summary>Accesses that are remembered. A client that reads or writes more resources than this has the others recorded together, as <see cref="Others"/>.</summary>
    public const int MaxRemembered = 1000;

    /// <summary>The longest name that is remembered. No topic has a longer one, and a client may ask for any.</summary>
    private const int MaxCharacters = 249;

    /// <summary>About the memory of a hash in the set.</summary>
    private const int BytesOfHash = 50;

    /// <summary>The name that stands for all resources beyond <see cref="MaxRemembered"/>, and for those with very long names.</summary>
    public const string Others = "<other>";

    // The first half of SHA-256: nobody finds a name that passes for another one.
    private readonly HashSet<Guid> _recorded = [];
    private Principal? _principal;

    /// <summary>About the memory that it takes.</summary>
    public long Bytes => (long)_recorded.Count * BytesOfHash;

    /// <summary>Asks whether a granted access must be recorded. Allocates nothing for one that is known.</summary>
    /// <param name="principal">The connection's principal.</param>
    /// <param name="resourceType">The number of the resource's type in Kafka's protocol.</param>
    /// <param name="resource">The resource's name.</param>
    /// <param name="operation">The number of the operation in Kafka's protocol.</param>
    /// <param name="mayRemember">False while memory is short. A new access is then recorded as <see cref="Others"/>.</param>
    /// <returns>The name to record, which is the resource's or <see cref="Others"/>. Null when there is nothing to record.</returns>
    public string? NameToRecord(Principal principal, sbyte resourceType, string resource, sbyte operation, bool mayRemember = true)
    {
        if (principal != _principal)
        {
            _recorded.Clear();
            _principal = principal;
        }

        if (resource.Length <= MaxCharacters)
        {
            var access = HashOf(resourceType, resource, operation);
            if (_recorded.Contains(access))
            {
                return null;
            }

            if (mayRemember && _recorded.Count < MaxRemembered)
            {
                _recorded.Add(access);
                return resource;
            }
        }

        return _recorded.Add(HashOf(resourceType, Others, operation)) ? Others : null;
    }

    private static Guid HashOf(sbyte resourceType, string resource, sbyte operation)
    {
        Span<char> access = stackalloc char[2 + MaxCharacters];
        (access[0], access[1]) = ((char)resourceType, (char)operation);
        resource.CopyTo(access[2..]);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(MemoryMarshal.AsBytes(access[..(2 + resource.Length)]), hash);
        return new Guid(hash[..16]);
    }
}
