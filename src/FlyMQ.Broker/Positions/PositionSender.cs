using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Groups;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// Tells one node of the groups that this node coordinates. Each round sends the groups that have changed. It sends all
/// groups of a shard when the shard is new here, when the node has restarted, and after any failure.
/// </summary>
/// <remarks>The lock guards the changed groups. All other state belongs to the rounds.</remarks>
/// <param name="deliver">Sends a message. With null it only tries whether the node answers.</param>
internal sealed class PositionSender(
    int node,
    GroupCoordinator groups,
    IMetadataQuorum metadata,
    Func<PositionsMessage?, CancellationToken, Task> deliver,
    PositionEvents events
)
{
    /// <summary>When more groups have changed, all are sent.</summary>
    private const int MaxChanged = 20_000;

    /// <summary>A message ends with the group that brings it to this number of groups, offsets and members.</summary>
    private const int MessageSize = 5000;

    private readonly Lock _gate = new();
    private readonly HashSet<ShardRunner<GroupShard>> _sentWhole = [];
    private HashSet<string> _changed = new(StringComparer.Ordinal);
    private long? _brokerEpoch;
    private long _sequence;
    private volatile bool _hasFailed;

    /// <summary>Whether waiting for a round is worth it.</summary>
    public bool IsReachable => !_hasFailed && metadata.Image.BrokerOrNull(node) is { IsActive: true };

    /// <summary>Called by the shards.</summary>
    public void OnChanged(string group)
    {
        lock (_gate)
        {
            if (_changed.Count < MaxChanged)
            {
                _changed.Add(group);
            }
        }
    }

    public async Task SendAsync(CancellationToken ending)
    {
        HashSet<string> changed;
        lock (_gate)
        {
            (changed, _changed) = (_changed, new HashSet<string>(StringComparer.Ordinal));
        }

        var brokerEpoch = metadata.Image.BrokerOrNull(node)?.Epoch;
        if (brokerEpoch != _brokerEpoch || changed.Count >= MaxChanged)
        {
            _brokerEpoch = brokerEpoch;
            _sentWhole.Clear();
        }

        try
        {
            if (_hasFailed)
            {
                await deliver(null, ending).ConfigureAwait(false);
                _hasFailed = false;
            }

            await SendAsync(changed.ToLookup(groups.PartitionOf), ending).ConfigureAwait(false);
        }
        catch (Exception error) when (!ending.IsCancellationRequested)
        {
            _hasFailed = true;
            _sentWhole.Clear();
            events.Tell(error, node);
        }
    }

    /// <returns>Null if the shard does not answer any more.</returns>
    private static async Task<T?> ReadAsync<T>(
        ShardRunner<GroupShard> shard,
        Func<GroupShard, T> read,
        CancellationToken ending
    )
        where T : class
    {
        var answer = new TaskCompletionSource<T?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var work = new ShardWork<GroupShard>(
            null,
            (state, _, _) => answer.TrySetResult(read(state)),
            _ => answer.TrySetResult(null),
            MayAppend: false,
            Abandoned: ending,
            IsForAnswer: true
        );
        await shard.PostAsync(work, ending).ConfigureAwait(false);
        return await answer.Task.WaitAsync(ending).ConfigureAwait(false);
    }

    private async Task SendAsync(ILookup<int?, string> changed, CancellationToken ending)
    {
        List<ShardRunner<GroupShard>> shards = [.. groups.LoadedShards];
        _sentWhole.IntersectWith(shards);
        foreach (var shard in shards)
        {
            var isWhole = _sentWhole.Add(shard);
            var ids = isWhole
                ? await ReadAsync(shard, static state => state.Entries.ToArray(), ending).ConfigureAwait(false)
                : [.. changed[shard.Id.Partition]];
            if (
                ids is null
                || (
                    (isWhole || ids.Length > 0)
                    && !await TrySendAsync(shard, ids, isWhole, ending).ConfigureAwait(false)
                )
            )
            {
                _sentWhole.Remove(shard);
            }
        }
    }

    private async Task<bool> TrySendAsync(
        ShardRunner<GroupShard> shard,
        string[] ids,
        bool isWhole,
        CancellationToken ending
    )
    {
        var sent = 0;
        do
        {
            var rest = new ArraySegment<string>(ids, sent, ids.Length - sent);
            var empty = new PositionsMessage(shard.Id, shard.Epoch, ++_sequence, [], [])
            {
                BeginsAll = isWhole && sent == 0,
            };
            if (
                await ReadAsync(shard, state => Fill(empty, state, rest), ending).ConfigureAwait(false)
                is not { } message
            )
            {
                return false;
            }

            sent += message.Groups.Count + message.Gone.Count;
            await deliver(message with { EndsAll = isWhole && sent == ids.Length }, ending).ConfigureAwait(false);
        } while (sent < ids.Length);
        return true;
    }

    // In the shard's loop, so the size of a message is also the time that requests wait.
    private static PositionsMessage Fill(PositionsMessage message, GroupShard shard, ArraySegment<string> ids)
    {
        List<GroupPosition> found = [];
        List<string> gone = [];
        for (int i = 0, size = 0; i < ids.Count && size < MessageSize; i++)
        {
            size += 1 + shard.SizeOf(ids[i]);
            if (shard.Find(ids[i]) is var (figures, assigned))
            {
                size += assigned.Count;
                found.Add(GroupPosition.Of(figures, assigned));
            }
            else
            {
                gone.Add(ids[i]);
            }
        }

        return message with
        {
            Groups = found,
            Gone = gone,
        };
    }
}
