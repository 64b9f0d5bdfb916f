using System.Buffers;
using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.Storage;

namespace FlyMQ.ShareGroups.Letters;

/// <summary>Writes dead letters to their topic (KIP-1191), on this node or on another. Any thread.</summary>
public sealed class DeadLetterWriter : IDisposable
{
    /// <summary>A batch that is committed after this time is written twice.</summary>
    private const int CommitTimeoutMs = 20_000;

    private static readonly NodeCall<WriteLetters, WrittenLetters> Write = NodeCall.Of<WriteLetters, WrittenLetters>(
        NodeApi.WriteDeadLetters,
        TimeSpan.FromMilliseconds(CommitTimeoutMs + 1000)
    );

    private readonly ShareParts _parts;
    private readonly ITailMemory _tails;
    private readonly NodeCalls _calls;

    public DeadLetterWriter(ShareParts parts, ITailMemory tails)
    {
        _parts = parts;
        _tails = tails;
        _calls = parts.NewCalls();
        _calls.Serve(Write, (letters, caller) => AppendAsync(letters, caller.Abandoned));
    }

    /// <summary>Writes the letters of the first records, as many as fit a batch.</summary>
    /// <returns>The number of letters that are committed, or the reason why there are none.</returns>
    public async ValueTask<(int Written, string? Problem)> WriteAsync(
        DeadLetters letters,
        List<DyingRecord> dying,
        ShareRules rules,
        int sourcePartition,
        CancellationToken abandoned
    )
    {
        var (target, maxBytes, problem) = Find(rules.DeadLetterTopic, sourcePartition);
        if (problem is not null)
        {
            return (0, problem);
        }

        // A topic may refuse less than its max.message.bytes, because of its segments or its codec.
        for (; ; maxBytes /= 2)
        {
            byte[] batch;
            int count;
            try
            {
                (batch, count) = await MakeAsync(letters, dying, rules, maxBytes, abandoned).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or NoMemoryException)
            {
                return (0, e.Message);
            }

            var answer = await _calls
                .TryAskAsync(Write, _parts.LeaderOf(target), new WriteLetters(target, batch), abandoned)
                .ConfigureAwait(false);
            if (answer?.Error is not (ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge) || maxBytes == 0)
            {
                return answer is null ? (0, "Its leader does not answer.")
                    : answer.Error != ErrorCode.None ? (0, $"Its leader answers {answer.Error}.")
                    : (count, null);
            }
        }
    }

    public void Dispose() => _calls.Dispose();

    private async ValueTask<(byte[] Batch, int Count)> MakeAsync(
        DeadLetters letters,
        List<DyingRecord> dying,
        ShareRules rules,
        int maxBytes,
        CancellationToken abandoned
    )
    {
        var nowMs = _parts.Time.GetUtcNow().ToUnixTimeMilliseconds();
        await _parts.FileReaders.EnterAsync();
        if (letters.Make(dying, rules, maxBytes, ShareRead.UnclaimedBytes, nowMs) is { Count: > 0 } made)
        {
            return made;
        }

        using var claim = await _parts.ClaimToOpenAsync(IPAddress.None, abandoned).ConfigureAwait(false);
        await _parts.FileReaders.EnterAsync();
        return letters.Make(dying, rules, maxBytes, _parts.Work.OpenedBytes, nowMs);
    }

    private (TopicIdPartition Target, int MaxBytes, string? Problem) Find(string name, int sourcePartition)
    {
        var image = _parts.Metadata.Image;
        if (DeadLetterTopics.ObstacleOf(name, image, _parts.Configs) is { } obstacle)
        {
            return (default, 0, obstacle.Reason);
        }

        var topic = image.TopicOrNull(name)!;
        return (
            new TopicIdPartition(topic.Id, sourcePartition % topic.Partitions.Length),
            Math.Min(_parts.Configs.TopicConfig(image, topic).MaxMessageBytes, _parts.Work.RewrittenBytes),
            null
        );
    }

    private async ValueTask<WrittenLetters> AppendAsync(WriteLetters letters, CancellationToken abandoned)
    {
        if (_parts.Partitions.Find(letters.Partition) is not { } partition)
        {
            return new WrittenLetters(ErrorCode.NotLeaderOrFollower);
        }

        if (_tails.TailsAreFull)
        {
            return new WrittenLetters(ErrorCode.RequestTimedOut);
        }

        // The topic may want the batch compressed.
        await _parts.FileReaders.EnterAsync();
        var outcome = partition.Append(new ReadOnlySequence<byte>(letters.Batch), new AppendOptions(RequiredAcks: -1));
        return new WrittenLetters(
            outcome.Error != ErrorCode.None
                ? outcome.Error
                : await partition
                    .WaitForAsync(outcome.Required, outcome.LeaderEpoch, CommitTimeoutMs, abandoned)
                    .ConfigureAwait(false)
        );
    }
}
