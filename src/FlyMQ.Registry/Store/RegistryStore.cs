using FlyMQ.Broker.Auditing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Store;

/// <summary>The registry's way to the metadata quorum. Safe to call from any thread.</summary>
public sealed class RegistryStore(RegistryParts parts)
{
    /// <summary>An election takes a second or two.</summary>
    private static readonly TimeSpan BarrierTime = TimeSpan.FromSeconds(10);

    private readonly AuditedChanges _changes = new(parts.Metadata, parts.Audit);
    private readonly SubjectTurns _turns = new();

    /// <summary>What this node knows now. Another node may know more.</summary>
    public SchemaImage Image => parts.Metadata.Image.Schemas;

    public long MaxBytes => parts.MaxBytes;

    /// <summary>Whether a subject is that of a topic's keys or values, and the topic has those checked against their schemas.</summary>
    public bool ChecksPayloadsOf(string subject) =>
        parts.Metadata.Image.TopicOrNull(SubjectNames.ResourceOf(subject).Name) is { } topic
        && SchemaConfigs.Of(topic) is { ChecksPayloads: true } asked
        && (subject.EndsWith("-key", StringComparison.Ordinal) ? asked.Keys : asked.Values)
            == SubjectStrategy.TopicNameStrategy;

    /// <summary>An image with all that any node has acknowledged before the call.</summary>
    /// <exception cref="RegistryError">The quorum has no leader.</exception>
    public async Task<SchemaImage> CurrentAsync(CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(BarrierTime, parts.Time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            await parts
                .Metadata.ReadBarrierAsync(wait.Token)
                .AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return Image;
        }
        catch (Exception error)
            when (error is OperationCanceledException or InvalidOperationException
                && !cancellation.IsCancellationRequested
            )
        {
            throw new RegistryError(
                RegistryError.NoLeader,
                "This node reaches no leader of the metadata quorum. Try again, or ask another node."
            );
        }
    }

    /// <summary>Judges a change and commits it. If another node's change comes first, it is judged again. Call it after <see cref="CurrentAsync"/>.</summary>
    /// <param name="subject">Null for the global settings.</param>
    /// <param name="judge">Decides by an image. It throws to refuse.</param>
    /// <param name="cancellation">Abandons the wait, never a command that is proposed.</param>
    /// <param name="isDryRun">No command is proposed.</param>
    /// <exception cref="RegistryError">The change is refused, or its outcome is not known.</exception>
    public Task<T> ChangeAsync<T>(
        string? subject,
        Func<SchemaImage, Task<RegistryChange<T>>> judge,
        CancellationToken cancellation,
        bool isDryRun = false
    ) => _turns.RunAsync(subject ?? "", () => CommitAsync(judge, isDryRun, cancellation), cancellation);

    private async Task<T> CommitAsync<T>(
        Func<SchemaImage, Task<RegistryChange<T>>> judge,
        bool isDryRun,
        CancellationToken cancellation
    )
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var change = await judge(Image).ConfigureAwait(false);
            if (change.Write is not var (command, happened))
            {
                return change.Answer(CommandResult.Ok);
            }

            if (FollowedSubjects.RefusalOf(parts.Metadata.Image, command) is { } refusal)
            {
                throw new RegistryError(RegistryError.NotPermitted, refusal);
            }

            var result = isDryRun
                ? CommandResult.Ok
                : await _changes
                    .ProposeAsync(command, [happened], cancellation)
                    .AsTask()
                    .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (result.Error != SchemaCommand.Outdated)
            {
                return result.IsOk ? change.Answer(result) : throw ErrorOf(result);
            }
        }
    }

    private static RegistryError ErrorOf(CommandResult result) =>
        new(
            result.Error switch
            {
                SchemaCommand.Full => RegistryError.TooLarge,
                ErrorCode.RequestTimedOut => RegistryError.Timeout,
                _ => RegistryError.StoreFailed,
            },
            result.Message ?? result.Error.ToString()
        );
}

/// <summary>A change that is judged.</summary>
/// <param name="Write">Null if everything is as the request asks for.</param>
/// <param name="Answer">Makes the answer once the command has succeeded.</param>
public sealed record RegistryChange<T>((SchemaCommand Command, AuditEvent Event)? Write, Func<CommandResult, T> Answer);
