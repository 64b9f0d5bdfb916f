using System.Collections.Immutable;

namespace FlyMQ.Metadata.Schemas;

/// <summary>The ids of schemas that were deleted permanently. Records and clients may still have them, so no other schema may get one. Immutable.</summary>
/// <param name="Fingerprints">The highest <see cref="Limit"/> of them, each with the schema that it had.</param>
/// <param name="Floor">Any id below it may be one of the others.</param>
public sealed record RetiredIds(ImmutableSortedDictionary<int, Guid> Fingerprints, int Floor)
{
    /// <summary>Every release has to forget alike. They take less than a megabyte.</summary>
    public const int Limit = 10_000;

    public static readonly RetiredIds None = new(ImmutableSortedDictionary<int, Guid>.Empty, Floor: 0);

    /// <summary>Whether an id that has no schema now is sure to have had no other than this one.</summary>
    public bool Allows(int id, Guid fingerprint) =>
        Fingerprints.TryGetValue(id, out var former) ? former == fingerprint : id >= Floor;

    public RetiredIds With(int id, Guid fingerprint)
    {
        var all = Fingerprints.SetItem(id, fingerprint);
        return all.Count > Limit && all.Keys.First() is var lowest
            ? new(all.Remove(lowest), Math.Max(Floor, lowest + 1))
            : new(all, Floor);
    }
}
