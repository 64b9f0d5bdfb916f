using System.Collections.Concurrent;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Quorum.Raft.Voting;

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
        // A node that has no leader yet has applied only its snapshot. An entry proves a generation, committed or not.
        var (applied, image) = parts.Applier.Applied;
        var registered = FolderGeneration.Of(image.BrokerOrNull(node));
        foreach (var entry in parts.Log.Read(applied.Index + 1, long.MaxValue, int.MaxValue) ?? [])
        {
            registered = (entry.Payload.IsEmpty ? null : CommandCodec.Decode(entry.Payload)) switch
            {
                RegisterBroker start when start.BrokerId == node => FolderGeneration.Of(
                    start.DirectoryId,
                    start.IncarnationId
                ),
                AdvanceGeneration later when later.BrokerId == node && registered.IsOlderThan(later.Generation) =>
                    later.Generation,
                _ => registered,
            };
        }

        return new Testimony(_held.GetValueOrDefault(node), registered);
    }
}
