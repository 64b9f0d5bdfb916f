using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;

namespace FlyMQ.Quorum.Raft;

/// <summary>A command on its way into the log. A read barrier is a proposal without a command.</summary>
internal sealed class Proposal(Guid commandId, ReadOnlyMemory<byte> command, bool isVital)
{
    public Guid CommandId => commandId;

    public ReadOnlyMemory<byte> Command => command;

    /// <inheritdoc cref="MetadataCommand.IsVital"/>
    public bool IsVital => isVital;

    /// <summary>False as long as no log can have the command.</summary>
    public bool MayTakeEffect { get; set; }

    public static Proposal Barrier() => new(Guid.Empty, default, isVital: true);

    public static CommandResult NoRoomIn(string folder) =>
        new(
            ErrorCode.KafkaStorageError,
            $"The disk is full: the metadata log in {folder} has no room for the change. Try again when there is room."
        );
}
