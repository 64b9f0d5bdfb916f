using System.Collections.Concurrent;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Metadata.Raft.Voting;

/// <summary>Gives a <see cref="Testimony"/>. Safe to call from any thread.</summary>
internal sealed class Witness(VoterParts parts)
{
    private readonly ConcurrentDictionary<int, long> _held = new();

    public void NoteHeld(int node, long committedIndex) =>
        _held.AddOrUpdate(
            node,
            static (_, index) => index,
            static (_, old, index) => Math.Max(old, index),
            committedIndex
        );

    public Testimony About(int node)
    {
        // A node that has no leader yet has applied only its snapshot. An entry proves a start, committed or not.
        var (applied, image) = parts.Applier.Applied;
        var registration = (parts.Log.Read(applied.Index + 1, long.MaxValue, int.MaxValue) ?? [])
            .Where(entry => !entry.Payload.IsEmpty)
            .Reverse()
            .Select(entry => CommandCodec.Decode(entry.Payload))
            .OfType<RegisterBroker>()
            .FirstOrDefault(command => command.BrokerId == node);
        var registered = registration is null
            ? FolderStarts.Of(image.BrokerOrNull(node))
            : FolderStarts.Of(registration.DirectoryId, registration.IncarnationId);
        return new Testimony(_held.GetValueOrDefault(node), registered);
    }
}
