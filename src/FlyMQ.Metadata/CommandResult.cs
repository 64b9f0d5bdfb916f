using System.Collections.Immutable;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata;

/// <summary>
/// The result of a command. An expected failure is a value here; nothing is thrown for it. A command whose result has an error changed nothing.
/// </summary>
/// <remarks>
/// <see cref="ErrorCode.RequestTimedOut"/>: the outcome is not known;
/// proposing the same command (same id) again gives the outcome it had.
/// </remarks>
public sealed record CommandResult(ErrorCode Error, string? Message = null)
{
    public static readonly CommandResult Ok = new(ErrorCode.None);

    /// <summary>The number the command asked for: a broker epoch, or the first producer id of a block.</summary>
    public long Value { get; init; }

    /// <summary>One per part of the command, in the command's order.</summary>
    public ImmutableArray<CommandItem> Items { get; init; } = [];

    /// <summary>The command made a broker of a cluster active, or ended that. Of several commands that ask for the same, only the first has this.</summary>
    public bool ChangedMembership { get; init; }

    public bool IsOk => Error == ErrorCode.None;

    /// <summary>The outcome of one part of the command. If the command has failed or has no parts, that is the command's own outcome.</summary>
    public (ErrorCode Error, string? Message) OutcomeOf(int item) => IsOk && !Items.IsEmpty ? (Items[item].Error, Items[item].Message) : (Error, Message);
}
