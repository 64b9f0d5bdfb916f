using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Mirroring.Copying;

/// <summary>Copies the schemas of one mirror. Every node has one, and any thread may call it.</summary>
public interface ISchemaCopy
{
    /// <summary>Returns when this cluster has every id that the source had given before the call.</summary>
    /// <exception cref="IOException">It has not, and says why.</exception>
    Task CoverAsync(CancellationToken cancellation);

    /// <summary>Reads all of the source's registry anew, and makes the changes here.</summary>
    Task<(IReadOnlyList<MirrorFinding> Problems, IReadOnlyList<MirrorFinding> Notes)> CopyAsync(
        CancellationToken cancellation
    );
}

/// <summary>The <see cref="ISchemaCopy"/> of each mirror. Safe to use from any thread.</summary>
public sealed class SchemaCopies
{
    private ImmutableDictionary<Guid, ISchemaCopy> _byMirror = [];

    /// <returns>Null in the first moments of a mirror or a node.</returns>
    public ISchemaCopy? Of(Guid mirror) => Volatile.Read(ref _byMirror).GetValueOrDefault(mirror);

    /// <param name="copy">Null to forget it.</param>
    public void Set(Guid mirror, ISchemaCopy? copy) =>
        ImmutableInterlocked.Update(ref _byMirror, all =>
            copy is null ? all.Remove(mirror) : all.SetItem(mirror, copy)
        );
}
