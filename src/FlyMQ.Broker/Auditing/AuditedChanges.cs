using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>
/// Makes administrative changes to the cluster. Each change is committed, then recorded in the audit trail. Only then may its handler acknowledge it.
/// </summary>
internal sealed class AuditedChanges(IMetadataQuorum metadata, IAuditTrail audit)
{
    /// <summary>Commits a command and records what it did. Cancellation abandons the wait, never the change or its record.</summary>
    /// <param name="command">The command.</param>
    /// <param name="events">An event for each item of the command. A command without items can have any number of events. Null for an item that has none. The cluster's answer becomes their result.</param>
    /// <param name="cancellation">The client is gone, or its time is over.</param>
    /// <returns>
    /// The cluster's answer. <see cref="ErrorCode.PolicyViolation"/> stands for a change that was refused, or must not be acknowledged, because the trail cannot be written. Clients do
    /// not repeat it, and show its message. The broker's own changes are never refused.
    /// </returns>
    public async ValueTask<CommandResult> ProposeAsync(MetadataCommand command, IReadOnlyList<AuditEvent?> events, CancellationToken cancellation) =>
        audit.Refusal is { } refusal && events.Any(e => e is not null && e.Origin != AuditOrigin.Broker)
            ? new CommandResult(ErrorCode.PolicyViolation, refusal)
            : await MakeAsync(command, events).WaitAsync(cancellation).ConfigureAwait(false);

    private async Task<CommandResult> MakeAsync(MetadataCommand command, IReadOnlyList<AuditEvent?> events)
    {
        var result = await metadata.ProposeAsync(command, CancellationToken.None).ConfigureAwait(false);
        // All lines are queued before the first is awaited, so that they share a flush.
        var written = events.Select((e, i) => e is null ? Task.FromResult<string?>(null) : RecordAsync(e, ItemOf(result, i))).ToArray();
        for (var i = 0; i < written.Length; i++)
        {
            if (await written[i].ConfigureAwait(false) is { } unwritten)
            {
                result = result.Items.IsEmpty
                    ? new CommandResult(ErrorCode.PolicyViolation, unwritten)
                    : result with { Items = result.Items.SetItem(i, result.Items[i] with { Error = ErrorCode.PolicyViolation, Message = unwritten }) };
            }
        }

        return result;
    }

    private static (ErrorCode Error, string? Message) ItemOf(CommandResult result, int item) =>
        result.IsOk && !result.Items.IsEmpty ? (result.Items[item].Error, result.Items[item].Message) : (result.Error, result.Message);

    private Task<string?> RecordAsync(AuditEvent happened, (ErrorCode Error, string? Message) outcome)
    {
        if (outcome.Error == ErrorCode.None)
        {
            return audit.RecordOnDiskAsync(happened).AsTask();
        }

        audit.Record(happened with { Result = AuditResult.Failure, Error = outcome.Message ?? outcome.Error.ToString() });
        return Task.FromResult<string?>(null);
    }
}
