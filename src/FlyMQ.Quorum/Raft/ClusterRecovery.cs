using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft;

/// <summary>
/// The metadata of a stopped voter whose two peers are lost. All entries of its log count, because the others may have
/// committed them. The caller holds the lock of the data folder.
/// </summary>
public sealed class ClusterRecovery : IDisposable
{
    /// <summary>Puts the recovered cluster's terms beyond any that the lost voters have reached.</summary>
    internal const long TermGap = 1_000_000;

    private readonly int _survivor;
    private readonly MetadataFolder.Opened _folder;

    private ClusterRecovery(int survivor, MetadataFolder.Opened folder)
    {
        var content = folder.Content;
        if (content.State.IsAlone || !content.State.IsVoter || !content.State.Voters.Contains(survivor))
        {
            throw new ClusterFormationException(
                content.State.IsAlone
                    ? "This is the folder of a single node, which needs no recovery."
                    : $"Node {survivor} is an observer, so its folder lacks the cluster's metadata. Recover on a voter."
            );
        }

        (_survivor, _folder, Image) = (survivor, folder, folder.Image);
        for (var index = content.Start.Index + 1; index <= content.LastIndex; index++)
        {
            var command = content[index].Payload;
            Image = command.IsEmpty ? Image : MetadataStateMachine.Apply(Image, CommandCodec.Decode(command)).Image;
        }

        MetadataVersions.RequireKnown(Image);
        Lost = content.State.Voters.Remove(survivor);
    }

    /// <summary>The last state that the survivor knew.</summary>
    public ClusterImage Image { get; }

    /// <summary>The other two voters.</summary>
    public ImmutableArray<int> Lost { get; }

    /// <exception cref="ClusterFormationException">The folder is no voter's.</exception>
    /// <exception cref="InvalidDataException">The metadata is damaged, or of a later release.</exception>
    public static ClusterRecovery Open(RaftOptions options)
    {
        var folder = MetadataFolder.OpenAsItIs(options);
        try
        {
            return new ClusterRecovery(options.NodeId, folder);
        }
        catch
        {
            folder.File.Dispose();
            throw;
        }
    }

    /// <summary>Makes the survivor the seed of two empty voters, or a single node. A crash leaves all or nothing.</summary>
    public void Commit(Guid commandId, bool alone)
    {
        var content = _folder.Content;
        var state = content.State with
        {
            Voters = alone ? [_survivor] : content.State.Voters,
            Term = content.State.Term + TermGap,
            VotedFor = VoterState.Nobody,
            IsSeed = !alone,
        };
        var command = CommandCodec.Encode(new RecoverCluster(commandId, _survivor, Lost, alone));
        _folder.File.Append([
            new LogRecord.State(state),
            new LogRecord.Entry(content.LastIndex + 1, new LogEntry(state.Term, command)),
        ]);
    }

    public void Dispose() => _folder.File.Dispose();
}
