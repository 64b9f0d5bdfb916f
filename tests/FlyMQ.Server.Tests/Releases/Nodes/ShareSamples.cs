using FlyMQ.Broker.Positions;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Server.Tests.Releases.Nodes.MessageSample;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>The messages about share groups.</summary>
internal static class ShareSamples
{
    private static readonly TopicIdPartition Partition = new(A, 3);
    private static readonly ShareKey Key = new("workers", Partition);

    private static readonly ShareState State = new(
        new ShareHeadValue
        {
            StateEpoch = 4,
            LeaderEpoch = 5,
            LoadEpoch = 6,
            Sequence = 7,
            NextOffset = 600,
        },
        [
            new SharePageValue
            {
                Number = 2,
                StateEpoch = 4,
                Runs =
                [
                    new()
                    {
                        FirstOffset = 520,
                        Count = 8,
                        Death = 3,
                        Deliveries = 2,
                        IsRedriven = true,
                        DueMs = 9,
                    },
                ],
            },
        ]
    );

    private static readonly ShareState Redriven = new(
        new ShareHeadValue
        {
            NextOffsetEpoch = 5,
            Redrives = 2,
            UsedLetters =
            [
                new()
                {
                    TopicId = B,
                    Partition = 1,
                    Start = 2,
                    End = 9,
                },
            ],
        },
        [new SharePageValue { Runs = [new() { Count = 1, Redrive = 2 }] }]
    );

    private static readonly GroupPosition Position = new(
        "workers",
        GroupState.Stable,
        2,
        null,
        null,
        [new("jobs", A, 3, 592)],
        [],
        []
    )
    {
        Oldest = new Dictionary<TopicIdPartition, OldestRecords> { [Partition] = new(520, 9) },
    };

    private static readonly ShareState Cold = new(
        new ShareHeadValue { CompactedBelow = 3 },
        [
            new SharePageValue
            {
                Number = -1,
                Gone =
                [
                    new()
                    {
                        FirstOffset = 1,
                        LastOffset = 9,
                        Count = 4,
                        Death = 4,
                        DiedMs = 2000,
                    },
                ],
            },
            new SharePageValue
            {
                Number = -2,
                MaxDelayMs = -1,
                Cold = [1, 2, 3],
            },
        ]
    );

    public static IEnumerable<MessageSample> All =>
        [
            Sample(NodeApi.StoreShare, $"{Request}-cold", new StoreShare(Key, Cold)),
            Sample(
                NodeApi.RedriveShare,
                $"{Request}-listed",
                new RedriveShare(Key, new LetterList(new(B, 1), 2, 9, [(3, 10)]) { Listed = [3] })
            ),
            Sample(
                NodeApi.ChangeDeadJobs,
                Request,
                new ChangeDead(Key, new DeadChoice(true, true, 2000, Death.Expired, [10, 520]))
            ),
            Sample(NodeApi.ChangeDeadJobs, Answer, new ChangedDead(ErrorCode.None, new DeadOutcome(1, 2, 3))),
            Of(
                NodeApi.GroupPositions,
                $"{Request}-dead",
                new PositionsMessage(
                    new TopicIdPartition(B, 1),
                    new LeaderEpoch(5),
                    70_000,
                    [
                        Position with
                        {
                            Standings = new Dictionary<TopicIdPartition, QueueStanding> { [Partition] = new(10, 2) },
                        },
                    ],
                    []
                ),
                sent => sent.Encode(),
                PositionsMessage.Decode
            ),
            Of(
                NodeApi.GroupPositions,
                $"{Request}-share",
                new PositionsMessage(new TopicIdPartition(B, 1), new LeaderEpoch(5), 70_000, [Position], []),
                sent => sent.Encode(),
                PositionsMessage.Decode
            ),
            Sample(NodeApi.LoadShare, Request, new LoadShare(Key, new LeaderEpoch(5))),
            Sample(NodeApi.LoadShare, Answer, new ShareAnswer(ErrorCode.None, LacksMemory: false, State)),
            Sample(NodeApi.StoreShare, Request, new StoreShare(Key, State)),
            Sample(NodeApi.StoreShare, Answer, new ShareAnswer(ErrorCode.FencedStateEpoch, LacksMemory: true)),
            Sample(NodeApi.WriteDeadLetters, Request, new WriteLetters(Partition, "batch"u8.ToArray())),
            Sample(NodeApi.WriteDeadLetters, Answer, new WrittenLetters(ErrorCode.NotEnoughReplicas)),
            Sample(NodeApi.LogBounds, Request, new AskLogBounds([Partition], Key.Group)),
            Sample(NodeApi.LogBounds, Answer, new LogBounds([(Partition, 10, 600)], [3])),
            Sample(
                NodeApi.RedriveShare,
                Request,
                new RedriveShare(Key, new LetterList(new(B, 1), 2, 9, [(3, 10), (8, 520)]))
            ),
            Sample(NodeApi.OpenShare, Request, new OpenShare(Key)),
            Sample(NodeApi.OpenShare, Answer, new OpenedShare(IsOpen: true)),
            Sample(NodeApi.StoreShare, $"{Request}-redrive", new StoreShare(Key, Redriven)),
            Sample(
                NodeApi.RedriveShare,
                Answer,
                new RedrivenShare(ErrorCode.None, [RedriveOutcome.Deleted, RedriveOutcome.Later])
            ),
        ];

    private static MessageSample Sample<T>(NodeApi api, string name, T message)
        where T : INodeMessage<T> => Of(api, name, message, NodeEncoding.Of<T>()) with { MayGrow = true };
}
