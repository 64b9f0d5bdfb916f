using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>
/// A member of a classic group: joins, commits offsets that only grow, leaves or vanishes, and comes back. A static one keeps its place by its instance id.
/// </summary>
internal sealed class GroupMember(Load load, GroupModel group, string? instanceId, Random random)
{
    private const short CoordinatorVersion = 4, JoinVersion = 9, SyncVersion = 5, HeartbeatVersion = 4, LeaveVersion = 5, CommitByNameVersion = 9, CommitByIdVersion = 10, FetchVersion = 9;
    private const string ProtocolType = "consumer", Protocol = "range";
    private const int SessionMs = 20_000;

    private readonly Dictionary<PartitionLedger, long> _positions = [];
    private string _memberId = "";
    private int _generation = -1;
    private bool _isMember;
    private long _lastContact;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var connections = new Connections(load, instanceId ?? "member");
            if (await connections.ToAsync(await CoordinatorAsync()) is not { } connection)
            {
                continue;
            }

            // A join may wait for other members, who have ended already.
            using var ending = stop.Register(connection.Dispose);
            try
            {
                if (!load.Context.IsCluster)
                {
                    await FindCoordinatorAsync(connection);
                }

                var rounds = random.Next(5, 200);
                for (var i = 0; i < rounds && !stop.IsCancellationRequested; i++)
                {
                    await load.RestAsync(random, times: 2);
                    RequireCoordinator(connection);
                    await (_isMember ? StayAsync(connection) : JoinAsync(connection));
                }

                if (random.Next(3) == 0)
                {
                    await LeaveAsync(connection);
                }
                else if (instanceId is not null && random.Next(2) == 0)
                {
                    // A static member that starts anew does not know its member id.
                    Forget();
                }
            }
            catch (Exception gone) when (gone is IOException or SocketException || (gone is ObjectDisposedException && stop.IsCancellationRequested))
            {
                // The broker ended. The group remembers its members, and they go on.
            }
            catch (UnansweredException unanswered)
            {
                load.Report(Wrong.Unanswered, "an answer", unanswered.Message);
            }
        }
    }

    /// <summary>Asks any node of a cluster for the coordinator. That node's metadata may be behind, so the answer has to be the latest leader.</summary>
    private async Task<int> CoordinatorAsync()
    {
        if (load.Cluster is not { } cluster)
        {
            return Route.NoNode;
        }

        using var client = new PatientClient(load, "member");
        var node = await client.AskAsync<int>(async connection =>
        {
            var answer = (await connection.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group.Name] }, CoordinatorVersion)).Coordinators[0];
            load.RequireRetriable(answer.ErrorCode, "a coordinator");
            return answer.ErrorCode == ErrorCode.None ? answer.NodeId : null;
        });
        return node == cluster.Routes.CoordinatorOf(group.Name) ? node : Route.NoNode;
    }

    // A former coordinator that is cut off still answers, from what it knew. Kafka promises nothing about such answers.
    private void RequireCoordinator(BrokerConnection connection)
    {
        if (load.Cluster is { } cluster && cluster.Routes.CoordinatorOf(group.Name) != connection.Node)
        {
            throw new IOException("the group has another coordinator");
        }
    }

    // Every client asks for its coordinator first. The first request makes the broker create the topic of the groups.
    private async Task FindCoordinatorAsync(BrokerConnection connection)
    {
        var request = new FindCoordinatorRequest { CoordinatorKeys = [group.Name] };
        while ((await connection.AskAsync(request, CoordinatorVersion)).Coordinators[0].ErrorCode != ErrorCode.None)
        {
            await Task.Delay(50);
        }
    }

    private async Task JoinAsync(BrokerConnection connection)
    {
        var subscription = new ConsumerProtocolSubscription { Topics = [.. group.Topics.Select(Topics.NameOf)] };
        var joined = await connection.AskAsync(
            new JoinGroupRequest
            {
                GroupId = group.Name, SessionTimeoutMs = SessionMs, RebalanceTimeoutMs = SessionMs, MemberId = _memberId, GroupInstanceId = instanceId, ProtocolType = ProtocolType,
                Protocols = [new() { Name = Protocol, Metadata = VersionPrefixed.Encode(subscription, 1) }],
            },
            JoinVersion);
        if (joined.ErrorCode != ErrorCode.None)
        {
            var keepsId = load.Context.IsCluster && load.IsPassing(joined.ErrorCode);
            _memberId = joined.ErrorCode == ErrorCode.MemberIdRequired ? joined.MemberId : keepsId ? _memberId : "";
            await RestAsync(joined.ErrorCode);
            return;
        }

        (_memberId, _generation) = (joined.MemberId, joined.GenerationId);
        RequireCoordinator(connection);
        var assignments = joined.Leader == _memberId && !joined.SkipAssignment ? Divide(joined.Members) : [];
        if (assignments.Count > 0)
        {
            // A static member that starts anew gets another member id and keeps its assignment.
            group.Assign(_generation, joined.Members.ToDictionary(m => m.GroupInstanceId ?? m.MemberId, m => assignments[m.MemberId]));
        }

        var synced = await connection.AskAsync(
            new SyncGroupRequest
            {
                GroupId = group.Name, GenerationId = _generation, MemberId = _memberId, GroupInstanceId = instanceId, ProtocolType = ProtocolType, ProtocolName = Protocol,
                Assignments = [.. assignments.Select(a => new SyncGroupRequest.SyncGroupRequestAssignment { MemberId = a.Key, Assignment = a.Value })],
            },
            SyncVersion);
        if (synced.ErrorCode != ErrorCode.None)
        {
            await RestAsync(synced.ErrorCode);
            return;
        }

        RequireCoordinator(connection);
        (_isMember, _lastContact) = (true, Environment.TickCount64);
        if (!group.IsAssigned(_generation, instanceId ?? _memberId, synced.Assignment))
        {
            return;
        }

        await FetchOffsetsAsync(connection, VersionPrefixed.Decode<ConsumerProtocolAssignment>(synced.Assignment));
    }

    private Dictionary<string, byte[]> Divide(List<JoinGroupResponse.JoinGroupResponseMember> members)
    {
        var partitions = group.Topics.Select(t => load.Topics[t]).OfType<TopicModel>().SelectMany(t => t.Partitions).ToList();
        return members.Select((member, i) => (member.MemberId, Partitions: partitions.Where((_, p) => p % members.Count == i))).ToDictionary(m => m.MemberId, m => VersionPrefixed.Encode(
            new ConsumerProtocolAssignment
            {
                AssignedPartitions =
                [
                    .. m.Partitions.GroupBy(p => p.Topic.Name, p => p.Index).Select(t => new ConsumerProtocolAssignment.TopicPartition { Topic = t.Key, Partitions = [.. t] }),
                ],
            },
            1));
    }

    private async Task FetchOffsetsAsync(BrokerConnection connection, ConsumerProtocolAssignment assignment)
    {
        _positions.Clear();
        // The leader may have divided topics that are gone, or there anew with fewer partitions.
        var partitions = load.Topics.Present.Where(t => !t.IsGone && t.IsKnownBy(connection.Node)).SelectMany(t => t.Partitions)
            .Where(p => assignment.AssignedPartitions.Exists(a => a.Topic == p.Topic.Name && a.Partitions.Contains(p.Index)))
            .Select(p => (Partition: p, Known: group.CommittedOf(p))).ToList();
        RequireCoordinator(connection);
        if (partitions.Count == 0)
        {
            return;
        }

        var request = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = group.Name,
                    Topics = [.. partitions.GroupBy(p => p.Partition.Topic.Name, p => p.Partition.Index).Select(t => new OffsetFetchRequest.OffsetFetchRequestTopics { Name = t.Key, PartitionIndexes = [.. t] })],
                },
            ],
        };
        var answer = (await connection.AskAsync(request, FetchVersion)).Groups[0];
        if (answer.ErrorCode != ErrorCode.None)
        {
            _isMember = false;
            await RestAsync(answer.ErrorCode);
            return;
        }

        foreach (var (partition, known) in partitions)
        {
            var offset = answer.Topics.Single(t => t.Name == partition.Topic.Name).Partitions.Single(p => p.PartitionIndex == partition.Index).CommittedOffset;
            group.Fetched(partition, known, offset);
            _positions[partition] = offset;
        }
    }

    private async Task StayAsync(BrokerConnection connection)
    {
        await Task.Delay(random.Next(10, 200), CancellationToken.None);
        var error = random.Next(3) == 0 || _positions.Count == 0
            ? (await connection.AskAsync(
                new HeartbeatRequest { GroupId = group.Name, GenerationId = _generation, MemberId = _memberId, GroupInstanceId = instanceId }, HeartbeatVersion)).ErrorCode
            : await CommitAsync(connection);
        RequireCoordinator(connection);
        if (error == ErrorCode.None)
        {
            _lastContact = Environment.TickCount64;
            return;
        }

        var silenceMs = Environment.TickCount64 - _lastContact;
        if (error is ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration or ErrorCode.FencedInstanceId && silenceMs < SessionMs / 2)
        {
            load.Report(Wrong.Membership, $"{_memberId} to be a member of {group.Name}, generation {_generation}, heard {silenceMs} ms ago", $"{error}");
        }

        await RestAsync(error);
    }

    private async Task<ErrorCode> CommitAsync(BrokerConnection connection)
    {
        var byName = random.Next(2) == 0;
        foreach (var gone in _positions.Keys.Where(p => p.Topic.IsGone).ToList())
        {
            _positions.Remove(gone);
        }

        var topics = _positions.Keys.GroupBy(p => p.Topic).Where(t => t.Key.IsKnownBy(connection.Node) && (!byName || t.Key.TryEnterByName())).ToList();
        try
        {
            foreach (var partition in topics.SelectMany(t => t))
            {
                _positions[partition] = Math.Max(0, _positions[partition]) + random.Next(1, 1000);
                group.BeginCommit(partition, _positions[partition]);
            }

            var request = new OffsetCommitRequest
            {
                GroupId = group.Name, GenerationIdOrMemberEpoch = _generation, MemberId = _memberId, GroupInstanceId = instanceId,
                Topics = [.. topics.Select(t => CommitOf(t.Key, t, byName))],
            };
            var response = await connection.AskAsync(request, byName ? CommitByNameVersion : CommitByIdVersion);
            return topics.SelectMany(t => t).Select(p => Settle(p, response, byName)).FirstOrDefault(e => e != ErrorCode.None);
        }
        finally
        {
            topics.ForEach(t => LeaveByName(t.Key, byName));
        }
    }

    private OffsetCommitRequest.OffsetCommitRequestTopic CommitOf(TopicModel topic, IEnumerable<PartitionLedger> partitions, bool byName)
    {
        var commit = byName ? new OffsetCommitRequest.OffsetCommitRequestTopic { Name = topic.Name } : new OffsetCommitRequest.OffsetCommitRequestTopic { TopicId = topic.Id };
        commit.Partitions = [.. partitions.Select(p => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = p.Index, CommittedOffset = _positions[p], CommittedMetadata = "" })];
        return commit;
    }

    private ErrorCode Settle(PartitionLedger partition, OffsetCommitResponse response, bool byName)
    {
        var error = response.Topics.Single(t => byName ? t.Name == partition.Topic.Name : t.TopicId == partition.Topic.Id)
            .Partitions.Single(p => p.PartitionIndex == partition.Index).ErrorCode;
        if (error == ErrorCode.None)
        {
            group.Committed(partition, _positions[partition]);
        }

        return error is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition && partition.Topic.IsGone ? ErrorCode.None : error;
    }

    private static void LeaveByName(TopicModel topic, bool byName)
    {
        if (byName)
        {
            topic.LeaveByName();
        }
    }

    private async Task LeaveAsync(BrokerConnection connection)
    {
        if (_isMember)
        {
            var leaving = new LeaveGroupRequest { GroupId = group.Name, Members = [new() { MemberId = _memberId, GroupInstanceId = instanceId }] };
            Forget();
            await connection.AskAsync(leaving, LeaveVersion);
        }
    }

    // After any error it joins again: with its id while the group may know that.
    private async Task RestAsync(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.RebalanceInProgress:
                _isMember = false;
                return;
            case ErrorCode.MemberIdRequired:
                return;
            case ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration or ErrorCode.FencedInstanceId:
                Forget();
                return;
            case ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable:
                await Task.Delay(50);
                return;
            case var passing when load.IsPassing(passing):
                await Task.Delay(50);
                return;
            default:
                load.Report(Wrong.Refused, $"{group.Name} to work", $"{error}");
                await Task.Delay(50);
                return;
        }
    }

    private void Forget()
    {
        _isMember = false;
        _memberId = "";
        _generation = -1;
    }
}
