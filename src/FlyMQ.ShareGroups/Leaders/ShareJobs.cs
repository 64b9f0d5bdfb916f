using System.Net;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>
/// Does the I/O of windows in the background: loads, stores and dead letters. Each window has at most one job of each
/// kind, which tries again until it succeeds or its window ends.
/// </summary>
public sealed class ShareJobs(ShareParts parts, ShareCoordinators coordinators, DeadLetterWriter writer)
{
    private const int LettersTogether = 500;

    /// <summary>The failures in a row after which the log tells of dead letters. A change of leader causes fewer.</summary>
    private const int ToldAfterFailures = 12;

    private static readonly Backoff Retries = new(FirstMs: 10, LongestMs: 500);

    public void Load(LedShare share) => Run(share, LoadAsync);

    public void Store(LedShare share) => Run(share, StoreAsync);

    public void Bury(LedShare share) => Run(share, BuryAsync);

    private void Run(LedShare share, Func<LedShare, Task> job) =>
        _ = Task.Run(async () =>
        {
            try
            {
                await job(share).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // A window that has ended cancels its jobs, and a broker that stops closes their connections.
                if (!share.HasEnded)
                {
                    parts.Events.Failed(
                        e,
                        TransactionEvents.Short(share.Key.Group),
                        share.Partition.Topic,
                        share.Key.Partition.Partition
                    );
                    share.End(ErrorCode.UnknownServerError);
                }
            }
        });

    private Task PauseAsync(LedShare share, int failures) =>
        Task.Delay(Retries.Pause(failures), parts.Time, share.Ending);

    private async Task LoadAsync(LedShare share)
    {
        for (var failures = 0; !await TryLoadAsync(share).ConfigureAwait(false); failures++)
        {
            await PauseAsync(share, failures).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryLoadAsync(LedShare share)
    {
        var loaded = await coordinators
            .LoadAsync(new LoadShare(share.Key, share.Epoch), share.Ending)
            .ConfigureAwait(false);
        if (LedWindow.EndingOf(loaded) is { } error)
        {
            share.End(error);
            return true;
        }

        var start = loaded.State?.Head is { BeginsAtStart: true }
            ? share.Partition.View.LogStartOffset.Value
            : loaded.State?.Head.NextOffset;
        if (start < 0)
        {
            var (group, partition, now) = (share.Key.Group, share.Partition, parts.Time.GetUtcNow());
            var reset = parts.Configs.ShareGroup(parts.Metadata.Image, group, ShareConfigs.Reset);
            start = await FindStartAsync(share, reset, now).ConfigureAwait(false);
            if (start > StartOffsets.Find(partition, "earliest", readsCommitted: false, now))
            {
                var index = share.Key.Partition.Partition;
                parts.Events.LeavesOut(TransactionEvents.Short(group), start.Value, partition.Topic, index, reset);
            }
        }

        if (start is null)
        {
            return false;
        }

        // A group that begins counts its jobs, so that it can tell later how many compaction has taken.
        if (
            loaded.State!.Head.CompactedBelow < 0
            && share.Partition.Log is { GapsBelow.Value: > 0 } or { Config.Compaction: not null }
        )
        {
            await parts.FileReaders.EnterAsync();
            if (!ShareLogs.PrepareCount(share.Partition, start.Value))
            {
                return false;
            }
        }

        share.Open(loaded, start.Value);
        return true;
    }

    /// <returns>Null if the leader cannot tell yet.</returns>
    private async Task<long?> FindStartAsync(LedShare share, string reset, DateTimeOffset now)
    {
        try
        {
            // A search by time opens batches.
            using var claim = ShareConfigs.AgeIn(reset) is null
                ? default
                : await parts.ClaimToOpenAsync(IPAddress.None, share.Ending).ConfigureAwait(false);
            await parts.FileReaders.EnterAsync();
            return StartOffsets.Find(share.Partition, reset, parts.RulesOf(share.Key.Group).ReadsCommitted, now);
        }
        catch (NoMemoryException)
        {
            // The health check tells of the refusal, and the load is repeated.
            return null;
        }
    }

    private async Task StoreAsync(LedShare share)
    {
        for (var failures = 0; share.BeginStore() is { } change; )
        {
            var answer = await coordinators
                .StoreAsync(new StoreShare(share.Key, change), share.Ending)
                .ConfigureAwait(false);
            share.EndStore(answer);
            failures = answer.Error == ErrorCode.None || share.HasEnded ? 0 : failures + 1;
            if (failures > 0)
            {
                await PauseAsync(share, failures).ConfigureAwait(false);
            }
        }
    }

    private async Task BuryAsync(LedShare share)
    {
        var (group, partition) = (share.Key.Group, share.Key.Partition.Partition);
        var topicId = KafkaUuid.ToText(share.Key.Partition.TopicId);
        var letters = new DeadLetters(group, share.Partition, topicId, share.Epoch);
        for (var failures = 0; share.BeginLetters(LettersTogether) is var (dying, rules); )
        {
            var refusal = DeadLetterRights.Problem(
                group,
                share.Partition.Topic,
                rules.DeadLetterTopic,
                parts.Metadata.Image,
                parts.Access
            );
            var (written, problem) = refusal is null
                ? await writer.WriteAsync(letters, dying, rules, partition, share.Ending).ConfigureAwait(false)
                : (0, refusal);
            share.EndLetters(dying, written, rules);
            share.LetterProblem = problem;
            failures = problem is null ? 0 : failures + 1;
            if (failures == ToldAfterFailures)
            {
                parts.Events.LettersDelayed(
                    TransactionEvents.Short(group),
                    share.Partition.Topic,
                    partition,
                    TransactionEvents.Short(rules.DeadLetterTopic),
                    problem!
                );
            }

            if (failures > 0)
            {
                await PauseAsync(share, failures).ConfigureAwait(false);
            }
        }
    }
}
