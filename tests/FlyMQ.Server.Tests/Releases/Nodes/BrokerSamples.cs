using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Positions;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata.Control;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using static FlyMQ.Server.Tests.Releases.Nodes.MessageSample;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>The messages of heartbeats, replication, groups and transactions.</summary>
internal static class BrokerSamples
{
    private static readonly TopicIdPartition Id = new(A, 258);
    private static readonly List<(string Topic, int Partition)> Partitions = [("orders", 2), ("é", 300)];

    private static readonly BrokerCondition[] Conditions =
    [
        BrokerCondition.Starting,
        BrokerCondition.Ready,
        BrokerCondition.DiskFull,
        BrokerCondition.Failed,
    ];
    private static readonly FollowerState[] States =
    [
        FollowerState.Absent,
        FollowerState.Fetching,
        FollowerState.Paused,
        FollowerState.Broken,
    ];
    private static readonly ReplicaAnswerKind[] Kinds =
    [
        ReplicaAnswerKind.Records,
        ReplicaAnswerKind.Diverging,
        ReplicaAnswerKind.Restart,
        ReplicaAnswerKind.NoSession,
    ];
    private static readonly GroupState[] GroupStates =
    [
        GroupState.Empty,
        GroupState.PreparingRebalance,
        GroupState.CompletingRebalance,
        GroupState.Stable,
        GroupState.Dead,
    ];

    public static IEnumerable<MessageSample> All =>
        [
            .. Conditions.Select(condition =>
                Heartbeat($"{Request}-{condition}", new BrokerHeartbeat(300, 70_000, condition))
            ),
            Heartbeat(
                $"{Request}-troubled",
                new BrokerHeartbeat(300, 70_000, BrokerCondition.Ready) { Disk = new(1, 2, 3), Unreachable = [4, 5] }
            ),
            Of(
                NodeApi.BrokerHeartbeat,
                Answer,
                new HeartbeatAnswer(LacksQuorum: true, 70_000, new(1, 2)),
                sent => Written(sent.Write),
                bytes => HeartbeatAnswer.Read(bytes)
            ) with
            {
                MayGrow = true,
            },
            .. States.Select(Fetch),
            Of(
                NodeApi.ReplicaFetch,
                $"{Request}-halved",
                new ReplicaFetchHead(300, 70_000, IsFull: true) { Halvings = 5 },
                sent => Written(sent.Write),
                bytes => ReplicaFetchHead.Read(bytes)
            ),
            Of(
                NodeApi.ReplicaFetch,
                $"{Request}-early",
                new ReplicaFetchHead(300, 70_000, IsFull: false) { Halvings = 5, IsEarly = true },
                sent => Written(sent.Write),
                bytes => ReplicaFetchHead.Read(bytes)
            ),
            Of(
                NodeApi.ReplicaFetch,
                $"{Request}-plain",
                new ReplicaPosition(Id, FollowerState.Fetching, new(5)) { CleanUpTo = new Offset(12), IsPlain = true },
                sent => Written(sent.Write),
                bytes => ReplicaPosition.Read(bytes)
            ),
            Of(
                NodeApi.ReplicaFetch,
                $"{Answer}-plain",
                new ReplicaAnswer(Id, ReplicaAnswerKind.Records, new(5))
                {
                    CleanOnAll = new Offset(12),
                    IsPlain = true,
                },
                sent => Written(w => sent.Write(w)),
                bytes => ReplicaAnswer.Read(bytes)
            ),
            .. Kinds.Select(Fetched),
            .. GroupStates.Select(Positions),
            Empty(NodeApi.GroupPositions, Answer),
            Empty(NodeApi.RefreshPositions, Request),
            Empty(NodeApi.RefreshPositions, Answer),
            Empty(NodeApi.RecordLeave, Request),
            Empty(NodeApi.RecordLeave, Answer),
            Of<TopicIdPartition[]>(
                NodeApi.ArrivalTimes,
                Request,
                [Id, new(B, 1)],
                ArrivalExchange.EncodeRequest,
                bytes => [.. ArrivalExchange.DecodeRequest(bytes)]
            ),
            Arrivals(),
            Of(
                NodeApi.VerifyTransaction,
                Request,
                new Verification("payments", new ProducerIdentity(1000, 3), Partitions, Adds: true),
                NodeMessages.Encode,
                bytes => NodeMessages.DecodeVerification(bytes)
            ),
            Of(
                NodeApi.VerifyTransaction,
                Answer,
                new TransactionVerdict(ErrorCode.ProducerFenced, ProducerIdentity.None, 300),
                NodeMessages.Encode,
                bytes => NodeMessages.DecodeVerdict(bytes)
            ),
            Marker("-commit", new TransactionMarker(1000, 3, Commits: true, 5) { Number = 300 }),
            Marker("-decided", new TransactionMarker(1000, 3, Commits: true, 5) { Number = 300, DecidedAtMs = 400 }),
            Marker("-abort", new TransactionMarker(1000, 3, Commits: false, 5) { Number = 300, RaisesEpoch = true }),
            Of<ErrorCode[]>(
                NodeApi.WriteMarkers,
                Answer,
                [ErrorCode.None, ErrorCode.LeaderNotAvailable],
                NodeMessages.Encode,
                bytes => NodeMessages.DecodeErrors(bytes)
            ),
        ];

    private static MessageSample Heartbeat(string name, BrokerHeartbeat heartbeat) =>
        Of(
            NodeApi.BrokerHeartbeat,
            name,
            heartbeat,
            sent => Written(w => sent.Write(w)),
            bytes => BrokerHeartbeat.Read(bytes)
        ) with
        {
            MayGrow = true,
        };

    private static MessageSample Fetch(FollowerState state)
    {
        var head = new ReplicaFetchHead(300, 70_000, IsFull: state == FollowerState.Fetching);
        var position = new ReplicaPosition(Id, state, new(5), new(10), new(20), new(30), new(4))
        {
            HasReaders = state == FollowerState.Paused,
            CleanUpTo = new Offset(12),
            CleanGoal = new Offset(14),
        };
        return Of(
            NodeApi.ReplicaFetch,
            $"{Request}-{state}",
            (Head: head, Position: position),
            sent => [.. Written(sent.Head.Write), .. Written(sent.Position.Write)],
            bytes =>
                (
                    Head: ReplicaFetchHead.Read(bytes),
                    Position: ReplicaPosition.Read(bytes.AsSpan(ReplicaFetchHead.Size))
                )
        );
    }

    private static MessageSample Fetched(ReplicaAnswerKind kind)
    {
        byte[] batches = kind == ReplicaAnswerKind.Records ? [0xC0, 0xFF, 0xEE] : [];
        var answer = new ReplicaAnswer(Id, kind, new(5), new(20), new(10), new(4), batches.Length)
        {
            CleanOnAll = new Offset(12),
            CleanGoal = new Offset(14),
        };
        return Of(
            NodeApi.ReplicaFetch,
            $"{Answer}-{kind}",
            (Head: answer, Batches: batches),
            sent => [.. Written(w => sent.Head.Write(w)), .. sent.Batches],
            bytes => (Head: ReplicaAnswer.Read(bytes), Batches: bytes[ReplicaAnswer.Size..])
        );
    }

    private static MessageSample Positions(GroupState state)
    {
        var group = new GroupPosition(
            "billing",
            state,
            Members: 2,
            LastCommitMs: 1_700_000_000_000,
            FirstExpiryMs: state == GroupState.Empty ? 1_800_000_000_000 : null,
            [new CommittedFigure("orders", B, 1, 300)],
            [("orders", 2)],
            [new AssignedPartition("orders", 3, "app", "/192.0.2.1")]
        );
        var message = new PositionsMessage(Id, new LeaderEpoch(5), 70_000, [group], ["gone"])
        {
            BeginsAll = state == GroupState.Empty,
            EndsAll = state == GroupState.Dead,
        };
        return Of(
            NodeApi.GroupPositions,
            $"{Request}-{state}",
            message,
            sent => sent.Encode(),
            PositionsMessage.Decode
        );
    }

    private static MessageSample Arrivals()
    {
        var history = new ArrivalHistory();
        history.Keep(10, 10);
        history.Add(new ArrivalSpan(20, 1_700_000_000_000, 1_700_000_001_000));
        history.Add(new ArrivalSpan(300, 1_700_000_005_000, 1_700_000_007_000));
        return Of(
            NodeApi.ArrivalTimes,
            Answer,
            (
                WrittenMs: 1_700_000_009_000,
                Histories: new Dictionary<TopicIdPartition, ArrivalHistory> { [Id] = history }
            ),
            sent => ArrivalsFile.Encode(sent.WrittenMs, sent.Histories),
            ArrivalsFile.Decode
        );
    }

    private static MessageSample Marker(string variant, TransactionMarker marker) =>
        Of(
            NodeApi.WriteMarkers,
            Request + variant,
            (Marker: marker, Partitions),
            sent => NodeMessages.Encode(sent.Marker, sent.Partitions),
            bytes => NodeMessages.DecodeMarker(bytes)
        );
}
