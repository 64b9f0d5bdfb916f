using System.Net;
using System.Net.Sockets;
using DotNext.Net.Cluster.Consensus.Raft;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using static FlyMQ.Server.Tests.Releases.Nodes.MessageSample;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>The messages of connections and of the quorum. <c>EncodingTests</c> fixes the commands and images in them.</summary>
internal static class QuorumSamples
{
    private static readonly byte[] Payload = [0xC0, 0xFF, 0xEE];
    private static readonly LogPosition Last = new(300, 6);
    private static readonly LogEntry[] Entries = [new(6, Payload), new(7, Array.Empty<byte>())];

    private static readonly NodeHello Hello = new(2, A, "1=a:9093,2=b:9093,3=c:9093")
    {
        Address = "b:9093",
        ClusterId = B,
        DirectoryId = new Guid("01020304-0506-0708-090a-0b0c0d0e0f10"),
        MetadataVersion = 34,
    };

    private static readonly CommandResult Result = new(ErrorCode.InvalidRequest, "why")
    {
        Value = 1000,
        Items = [new CommandItem("orders", B, 2, ErrorCode.NotCoordinator, "because")],
        ChangedMembership = true,
    };

    public static IEnumerable<MessageSample> All =>
        [
            OfHello(Request, Hello with { IsOpenToAll = true }),
            OfHello(Answer, Hello with { Refusal = "no", IsCallerReplaced = true }),
            Asks(NodeApi.Standing, new Question()),
            Answers(NodeApi.Standing, new StandingAnswer(7, IsVoter: true, B), "-voter"),
            Answers(NodeApi.Standing, new StandingAnswer(7, IsVoter: false, B, IsSeed: true), "-seed"),
            Asks(NodeApi.Standing, Testimony.Request, "-testimony"),
            Answers(
                NodeApi.Standing,
                new StandingAnswer(7, IsVoter: true, B)
                {
                    Callers = [(2, "b:9093")],
                    Last = Last,
                    Testimony = new(5, new(B, 3)),
                },
                "-testimony"
            ),
            Of(NodeApi.Standing, $"{Answer}-refusal", "it is stopping", Refusal, RefusalIn),
            Asks(NodeApi.PreVote, new VoteRequest(7, Last)),
            .. Enum.GetValues<PreVoteResult>()
                .Select(result => Answers(NodeApi.PreVote, new RaftAnswer(7, (byte)result), $"-{result}")),
            Asks(NodeApi.Vote, new VoteRequest(7, Last)),
            Answers(NodeApi.Vote, new RaftAnswer(7, 1)),
            Asks(NodeApi.AppendEntries, new AppendRequest(7, Last, 299, Entries)),
            .. Enum.GetValues<HeartbeatResult>()
                .Select(result => Answers(NodeApi.AppendEntries, new RaftAnswer(7, (byte)result, 302), $"-{result}")),
            Asks(NodeApi.SnapshotChunk, new SnapshotChunk(7, Last, 5000, 1000, Payload)),
            Answers(NodeApi.SnapshotChunk, new RaftAnswer(7, RaftAnswer.NextChunk)),
            Asks(NodeApi.Propose, new ProposeRequest(Payload, IsVital: true)),
            Answers(NodeApi.Propose, new ProposeAnswer(300, Result)),
            Answers(NodeApi.Propose, ProposeAnswer.TryAgain, "-try-again"),
            Asks(NodeApi.ImageChecksum, new Question(300)),
            Answers(NodeApi.ImageChecksum, new ImageChecksum("0.1.0", 300, 0xDEADBEEF)),
            Asks(NodeApi.FollowMetadata, new Question(300)),
            Answers(NodeApi.FollowMetadata, new FeedAnswer(2, 7, NeedsImage: false, Entries)),
            Answers(NodeApi.FollowMetadata, new FeedAnswer(null, 7, NeedsImage: true, []), "-needs-image"),
            Asks(NodeApi.CopyImage, new Question()),
            Answers(NodeApi.CopyImage, new ImageAnswer(Last, Payload)),
            Asks(NodeApi.QuorumStatus, new Question()),
            Answers(NodeApi.QuorumStatus, new StatusAnswer(new(2, 7, 299, [new(3, true, 298, 2000, 1000)]))),
            Empty(NodeApi.MetadataVersion, Request),
            Of(NodeApi.MetadataVersion, Answer, (short)34, NodeVersions.Call.Answer),
            Empty(NodeApi.Multiplex, Request),
            Empty(NodeApi.Multiplex, Answer),
            Of(
                NodeApi.Multiplex,
                $"{Request}-call",
                new CallFrame(NodeApi.WriteMarkers, 300, "abc"u8.ToArray()),
                frame => frame.Encode().ToArray(),
                bytes => CallFrame.Decode(NodeApi.WriteMarkers, bytes)
            ),
        ];

    private static MessageSample Asks<T>(NodeApi api, T request, string variant = "")
        where T : INodeMessage<T> =>
        Of(
            api,
            Request + variant,
            (A, request),
            sent => QuorumWire.Request(sent.Item1, sent.Item2).ToArray(),
            bytes => QuorumWire.ReadRequest<T>(bytes)
        ) with
        {
            MayGrow = true,
        };

    private static MessageSample Answers<T>(NodeApi api, T answer, string variant = "")
        where T : INodeMessage<T>
    {
        static byte[] Write(T answer)
        {
            var writer = new MetadataWriter();
            writer.Text(null);
            answer.Write(writer);
            return writer.Written.ToArray();
        }

        return Of(api, Answer + variant, answer, Write, bytes => QuorumWire.ReadAnswer<T>(bytes)) with
        {
            MayGrow = true,
        };
    }

    private static byte[] Refusal(string reason)
    {
        var writer = new MetadataWriter();
        writer.Text(reason);
        return writer.Written.ToArray();
    }

    private static string RefusalIn(byte[] answer) =>
        Assert.Throws<QuorumRefusedException>(() => QuorumWire.ReadAnswer<StandingAnswer>(answer)).Message;

    private static MessageSample OfHello(string name, NodeHello hello) =>
        Of(NodeApi.Hello, name, hello, WriteHello, ReadHello) with
        {
            MayGrow = true,
        };

    // A hello goes through a socket. That also fixes the head of a frame: the body's size, and the API.
    private static byte[] WriteHello(NodeHello hello) =>
        OverLink(
            (link, peer) =>
            {
                hello.WriteAsync(link, default).AsTask().GetAwaiter().GetResult();
                link.Dispose();
                using var frame = new MemoryStream();
                peer.CopyTo(frame);
                var body = frame.ToArray()[6..];
                Assert.Equal(FrameOf(body), frame.ToArray());
                return body;
            }
        );

    private static NodeHello ReadHello(byte[] body) =>
        OverLink(
            (link, peer) =>
            {
                peer.Write(FrameOf(body));
                return NodeHello.ReadAsync(link, default).GetAwaiter().GetResult();
            }
        );

    private static byte[] FrameOf(byte[] hello) =>
        [0, 0, (byte)(hello.Length >> 8), (byte)hello.Length, 0, 0, .. hello];

    private static T OverLink<T>(Func<NodeLink, Stream, T> use)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var peer = new TcpClient(AddressFamily.InterNetwork);
        peer.Connect((IPEndPoint)listener.LocalEndpoint);
        using var link = new NodeLink(listener.AcceptSocket());
        return use(link, peer.GetStream());
    }
}
