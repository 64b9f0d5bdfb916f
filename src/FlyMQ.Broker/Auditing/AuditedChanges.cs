using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>
/// Makes administrative changes to the cluster. Each change is committed, then recorded in the audit trail. Only then may its handler acknowledge it.
/// </summary>
public sealed class AuditedChanges(IMetadataQuorum metadata, IAuditTrail audit)
{
    /// <summary>Commits a command and records what it did. Cancellation abandons the wait, never the change or its record.</summary>
    /// <param name="command">The command.</param>
    /// <param name="events">An event for each item of the command. A command without items can have any number of events. The cluster's answer becomes their result.</param>
    /// <param name="cancellation">The client is gone, or its time is over.</param>
    /// <returns>
    /// The cluster's answer. <see cref="ErrorCode.PolicyViolation"/> stands for a change that was refused, or must not be acknowledged, because the trail cannot record it. Clients do
    /// not repeat it, and show its message. <see cref="ErrorCode.RequestTimedOut"/> also stands for a change whose events find no room. The broker's own changes are never refused.
    /// </returns>
    public async ValueTask<CommandResult> ProposeAsync(MetadataCommand command, IReadOnlyList<AuditEvent> events, CancellationToken cancellation) =>
        await MakeAsync(events, () => metadata.ProposeAsync(command, CancellationToken.None)).WaitAsync(cancellation).ConfigureAwait(false);

    /// <summary>
    /// Records a request that finds everything as it asks for. Its client may be repeating a change whose line a crash has lost, so it is acknowledged like any change: after its own line.
    /// </summary>
    /// <returns>The answer for all events together, as of <see cref="ProposeAsync"/>.</returns>
    public async ValueTask<CommandResult> RecordUnchangedAsync(IReadOnlyList<AuditEvent> events, CancellationToken cancellation) =>
        events.Count == 0 ? CommandResult.Ok : await MakeAsync([.. events.Select(e => e with { Type = AuditType.RequestUnchanged })], () => new(CommandResult.Ok)).WaitAsync(cancellation).ConfigureAwait(false);

    /// <summary>Makes and records a change of this process alone, which is not in the metadata log.</summary>
    /// <returns>The answer, as of <see cref="ProposeAsync"/>.</returns>
    public async ValueTask<CommandResult> MakeHereAsync(AuditEvent happened, Action change, CancellationToken cancellation)
    {
        var isUnchanged = happened.Changes.All(c => c.Old == c.New);
        return await MakeAsync([isUnchanged ? happened with { Type = AuditType.RequestUnchanged } : happened], Make).WaitAsync(cancellation).ConfigureAwait(false);

        ValueTask<CommandResult> Make()
        {
            change();
            return new(CommandResult.Ok);
        }
    }

    private async Task<CommandResult> MakeAsync(IReadOnlyList<AuditEvent> events, Func<ValueTask<CommandResult>> change)
    {
        if (audit.Refusal is { } refusal && events.Any(e => e.Origin != AuditOrigin.Broker))
        {
            return new CommandResult(ErrorCode.PolicyViolation, refusal);
        }

        using var room = audit.TakeRoom(events);
        if (room is null)
        {
            return audit.ProblemOfSize(events) is { } problem
                ? new CommandResult(ErrorCode.PolicyViolation, problem)
                : new CommandResult(ErrorCode.RequestTimedOut, "The audit trail has no room for the events of this change. Nothing was changed; try again later.");
        }

        var result = await change().ConfigureAwait(false);
        var made = new List<AuditEvent>();
        for (var i = 0; i < events.Count; i++)
        {
            var (error, message) = result.OutcomeOf(i);
            var happened = error == ErrorCode.None ? events[i] : events[i] with { Result = AuditResult.Failure, Error = message ?? error.ToString() };

            // A command that timed out may still take effect. So its events are not folded like other failures.
            if (error is ErrorCode.None or ErrorCode.RequestTimedOut)
            {
                made.Add(happened);
            }
            else
            {
                audit.Record(happened);
            }
        }

        return await room.RecordOnDiskAsync(made).ConfigureAwait(false) is { } unwritten && result.IsOk ? Unacknowledged(result, unwritten) : result;
    }

    private static CommandResult Unacknowledged(CommandResult result, string reason) => result.Items.IsEmpty
        ? new CommandResult(ErrorCode.PolicyViolation, reason)
        : result with { Items = [.. result.Items.Select(item => item.Error == ErrorCode.None ? item with { Error = ErrorCode.PolicyViolation, Message = reason } : item)] };
}
