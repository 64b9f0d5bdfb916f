using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Trails;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.ShareGroups.Reports;
using static FlyMQ.Server.Tests.Releases.Nodes.MessageSample;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>The messages of the admin API and of the audit trail.</summary>
internal static class AdminSamples
{
    private const string Page = """
        {"events":[{"id":"1","timestamp":"2027-01-02T03:04:05.000000Z","type":"topic.create","user":"anna","client_ip":"192.0.2.1","resource":"Topic:orders","action":"Create","result":"success","details":{},"node_id":2,"seq":300,"prev":"ab","hash":"cd"}],"next":300}
        """;

    private static readonly DateTimeOffset Time = new(2027, 1, 2, 3, 4, 5, TimeSpan.Zero);

    // ApiVersions, version 0. Kafka's messages have golden bytes of their own.
    private static readonly byte[] KafkaRequest = [0, 18, 0, 0, 0, 0, 0, 1, 0xFF, 0xFF],
        KafkaAnswer = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0];

    private static readonly ReportKind[] Reports =
    [
        ReportKind.Status,
        ReportKind.Traffic,
        ReportKind.Topics,
        ReportKind.Groups,
        ReportKind.LagHistory,
        ReportKind.Clients,
        ReportKind.SlowRequests,
        ReportKind.Trail,
        ReportKind.GroupActivity,
        ReportKind.GroupReading,
        ReportKind.TopicTraffic,
    ];
    private static readonly TrailRequestKind[] Queries =
    [
        TrailRequestKind.Page,
        TrailRequestKind.BeginExport,
        TrailRequestKind.ContinueExport,
    ];

    private static readonly NodeReport Report = new(
        2,
        new NodeStatus(
            "0.1.0",
            1.5,
            300,
            4000,
            5,
            new DiskInfo("/data", 9000, 8000, 700),
            [new(2, "disk_full", "why", true)],
            600
        ),
        [new TrafficSample(Time, 1.5, 2.5, 3.5, 4.5, [new(0, 1, 2)], [new(3, 4, 5)])],
        [new TopicReport("orders", 300, [new(1, 10, 30, 4000, 20)])],
        [new GroupReport("billing", 2, [new LagReport("orders", new LagInfo(300, 1.5, 2.5, 3.5), 1)])],
        [new LagPoint(Time, 300, 1.5)],
        [new ClientConnectionInfo(2, 300, "clients", "192.0.2.1:5000", "User:anna", "app", "kcat 1.7")],
        [
            new SlowRequestInfo(
                2,
                Time,
                "Produce",
                9,
                300,
                1.5,
                [new("flush", 0.5)],
                "app",
                "192.0.2.1",
                "kcat 1.7",
                "orders",
                "why",
                "ab"
            ),
        ],
        new TrailCheck(2, 291, 10, 300, "ab", "why")
    );

    private static readonly NodeReport OfTiering = new(
        2,
        Topics: [new TopicReport("orders", 300, [new(1, 10, 30, 4000, 20, new TierReport(15, 500, 600))])],
        Survey: new SurveyReport([new(Guid.AllBitsSet, 1, 2, 10, 30, 20, LacksObjects: true, HeldAt: 40)], "why")
    );

    private static readonly NodeReport OfGroup = new(
        2,
        Topics: [new TopicReport("orders", 300, [], RecordsPerSecond: 1.5)],
        Activity: new GroupActivity(
            GroupState.Stable,
            1.5,
            2.5,
            new CommitPace(3.5, 4.5),
            [new MemberActivity("app-1", 5.5, new CommitPace(6.5, 7.5), IsAwaited: true)],
            [new MemberChange(MemberChangeKind.Left, 8.5, "app", "/192.0.2.1", "why")],
            [new OffsetActivity("orders", 1, 300, 9.5)]
        ),
        Reading: new GroupReading(
            [
                new PartitionReading("orders", 1, 10, 400, 300, 100, 1.5)
                {
                    CommittedWaitSeconds = 2.5,
                    StandingSeconds = 3.5,
                    Rates = new ReadingRates(4.5, 5.5, 6.5),
                    RecentRecords = 50,
                    RecentSeconds = 7.5,
                    OpenOffset = 350,
                    OpenSeconds = 8.5,
                    HeadroomSeconds = 9.5,
                    IsFenced = true,
                    SeesFetches = true,
                },
            ],
            [
                new FetchReading("orders", 1, 1.5, 350, ReadsCommitted: true)
                {
                    ResumedOffset = 300,
                    ResumedSeconds = 2.5,
                    Repeated = new RepeatedRecord(300, 4, 3.5, 4.5),
                    Quota = new QuotaHold("consumer_byte_rate", 1000, "anna", "app", 5.5, 6.5),
                },
            ]
        )
    );

    private static readonly ReportKind[] QueueReports =
    [
        ReportKind.QueuePlaces,
        ReportKind.LedQueue,
        ReportKind.StoredQueue,
    ];

    private static readonly QueuePlace Place = new("jobs", 1, 4, 600, 10, 520);
    private static readonly UnfinishedJob Job = new(520, JobState.InFlight, 2, 9, "app-1", 1.5);

    private static readonly NodeReport OfQueue = new(
        2,
        Places: [Place],
        Queue: new QueueReport(
            [
                new QueuePart(
                    "jobs",
                    1,
                    new QueueLog(10, 20),
                    new QueueContent(600, [new(3, Job, 8, 9)], [new(3, Job, 2.5)], [Job])
                    {
                        Blocking = new(Job, 5),
                        LetterProblem = "why",
                        LacksMemory = true,
                    }
                ),
            ],
            3.5
        )
    );

    private static readonly ReportRequest MirroredOffsets = new(
        ReportKind.MirroredOffsets,
        Offsets: [new("billing", [new("orders", Guid.AllBitsSet, 1, 300, "note", 200, 400)])]
    );

    private static readonly ReportRequest MirroredShares = new(
        ReportKind.MirroredOffsets,
        Offsets: [new("workers", [], [new("jobs", Guid.AllBitsSet, 1, 50, 300, 200, [1, 2], 100)])]
    );

    private static readonly ReportRequest GoneGroup = new(
        ReportKind.MirroredOffsets,
        Offsets: [new("billing", [], GoneFrom: "old")]
    );

    private static readonly NodeReport OfOvertakenShares = new(
        2,
        Commits: [new("workers", Protocol.ErrorCode.FencedStateEpoch, [], OvertakenBy: 60)]
    );

    private static readonly NodeReport OfMirroredTransactions = new(
        2,
        Mirror: new([
            new(
                "orders",
                1,
                300,
                290,
                Start: 5,
                IsCompared: true,
                HasTransactions: true,
                Producers: [new(7, new(1, 10), [new(2, 20)], new(2, 20), new(2, 30))]
            ),
        ])
    );

    private static readonly NodeReport OfMirror = new(
        2,
        Mirror: new(
            [new("orders", 1, 300, 290, 400, 50, "why")],
            new([new("topic_exists", "why", "orders")], [new("share_group", "why")], ["billing"], 60)
        ),
        Commits: [new("billing", Protocol.ErrorCode.NonEmptyGroup, [new("orders", 1, 300, IsMirrored: true)])]
    );

    public static IEnumerable<MessageSample> All =>
        [
            .. Queries.Select(Query),
            Of(NodeApi.AuditQuery, Answer, PageIn(System.Text.Encoding.UTF8.GetBytes(Page)), Write, PageIn),
            Forwarded(),
            Of(NodeApi.AdminRequest, Answer, KafkaAnswer, frame => frame, bytes => bytes),
            .. Reports.Select(kind =>
                Json(
                    $"{Request}-{kind}",
                    new ReportRequest(kind, ["orders"], "billing"),
                    NodeJson.Default.ReportRequest
                )
            ),
            Json(Answer, Report, NodeJson.Default.NodeReport),
            Json($"{Answer}-Group", OfGroup, NodeJson.Default.NodeReport),
            .. QueueReports.Select(kind =>
                Json(
                    $"{Request}-{kind}",
                    new ReportRequest(kind, Group: "workers", Queue: new([Place], 100, JobState.Dying)),
                    NodeJson.Default.ReportRequest
                )
            ),
            Json($"{Answer}-Queue", OfQueue, NodeJson.Default.NodeReport),
            Json(
                $"{Answer}-Queue-ahead",
                new NodeReport(2, Queue: new QueueReport([new QueuePart("jobs", 1, new QueueLog(10, 20, -5), null)])),
                NodeJson.Default.NodeReport
            ),
            Json(
                $"{Request}-Mirror",
                new(ReportKind.Mirror, ["orders"], Mirror: "old"),
                NodeJson.Default.ReportRequest
            ),
            Json($"{Request}-MirroredOffsets", MirroredOffsets, NodeJson.Default.ReportRequest),
            Json(
                $"{Request}-RecordCounts",
                new(ReportKind.RecordCounts, Ranges: [new("orders", 1, 10, 300)]),
                NodeJson.Default.ReportRequest
            ),
            Json(
                $"{Answer}-RecordCounts",
                new NodeReport(2, Counts: [new(280, IsUpperBound: true), null]),
                NodeJson.Default.NodeReport
            ),
            Json(
                $"{Answer}-LastRecord",
                new NodeReport(2, Reading: new([new("orders", 1, 10, 400, 300, 99, 1.5) { LastRecord = 398 }], [])),
                NodeJson.Default.NodeReport
            ),
            Json($"{Request}-MirroredShares", MirroredShares, NodeJson.Default.ReportRequest),
            Json($"{Request}-GoneGroup", GoneGroup, NodeJson.Default.ReportRequest),
            Json($"{Answer}-OvertakenShares", OfOvertakenShares, NodeJson.Default.NodeReport),
            Json($"{Answer}-Mirror", OfMirror, NodeJson.Default.NodeReport),
            Json(
                $"{Request}-MirroredTransactions",
                new ReportRequest(ReportKind.MirroredTransactions, Mirror: "old"),
                NodeJson.Default.ReportRequest
            ),
            Json($"{Answer}-MirroredTransactions", OfMirroredTransactions, NodeJson.Default.NodeReport),
            Json(
                $"{Request}-Adoption",
                new ReportRequest(ReportKind.Adoption, Catalog: "key"),
                NodeJson.Default.ReportRequest
            ),
            Json(
                $"{Answer}-Mirror-group",
                new NodeReport(
                    2,
                    Mirror: new(
                        [new("orders", 1, 300, 290, IsFollowing: true)],
                        new([], [new("group_ahead", "why", "orders", "billing")], [])
                    )
                ),
                NodeJson.Default.NodeReport
            ),
            Json($"{Answer}-Tiering", OfTiering, NodeJson.Default.NodeReport),
        ];

    private static MessageSample Query(TrailRequestKind kind)
    {
        var query = new AuditQuery
        {
            Type = "topic",
            User = "anna",
            Resource = "orders",
            Result = "success",
            ClientIp = "192.0.2.1",
            Start = Time,
            End = Time.AddDays(1),
        };
        var request =
            kind == TrailRequestKind.Page
                ? new TrailRequest(kind, query, 100, 300, OldestFirst: false)
                : new TrailRequest(kind, new AuditQuery());
        return Of(NodeApi.AuditQuery, $"{Request}-{kind}", request, sent => sent.Encode(), TrailRequest.Decode);
    }

    private static AuditPage PageIn(byte[] json) => AuditPage.Read(json);

    private static byte[] Write(AuditPage page)
    {
        using var json = new MemoryStream();
        page.Write(json);
        return json.ToArray();
    }

    private static MessageSample Forwarded() =>
        Of(
            NodeApi.AdminRequest,
            Request,
            (User: "User:anna", Remote: "192.0.2.1:5000", Listener: "admin", Frame: KafkaRequest.AsMemory()),
            sent =>
            {
                var caller = new ClientInfo(0, sent.Listener, IPEndPoint.Parse(sent.Remote))
                {
                    Principal = Principal.Parse(sent.User),
                };
                return ForwardedRequests.Encode(caller, sent.Frame).ToArray();
            },
            ForwardedRequests.Decode
        );

    private static MessageSample Json<T>(string name, T value, JsonTypeInfo<T> type) =>
        Of(
            NodeApi.AdminReport,
            name,
            value,
            sent => JsonSerializer.SerializeToUtf8Bytes(sent, type),
            bytes => JsonSerializer.Deserialize(bytes, type)!
        );
}
