using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Mirroring;

/// <summary>
/// A source of one or two partitions with the versions of Kafka 2.8, and without sessions or topic ids. A test sets its log to any
/// bytes. Like Kafka, it tells no offsets with OFFSET_OUT_OF_RANGE.
/// </summary>
internal sealed class ScriptedSource : IAsyncDisposable
{
    public const string ClusterId = "scripted";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _serving;

    public ScriptedSource(params byte[][] batches)
    {
        Log = new SourceLog(batches);
        _listener.Start();
        _serving = AcceptAsync();
    }

    public IPEndPoint Address => (IPEndPoint)_listener.LocalEndpoint;

    public SourceLog Log { get; set; }

    /// <summary>The log of partition 1; null without one.</summary>
    public SourceLog? Second { get; set; }

    public string Cluster { get; set; } = ClusterId;

    public short FetchVersion { get; set; } = 12;

    /// <summary>Sent instead of the answer to each fetch.</summary>
    public byte[]? RawAnswer { get; set; }

    public bool HasSentRawAnswer { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _serving;
        _listener.Dispose();
        _ending.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptSocketAsync(_ending.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            for (var size = new byte[Frame.SizePrefix]; ; )
            {
                await stream.ReadExactlyAsync(size, _ending.Token);
                var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
                await stream.ReadExactlyAsync(frame, _ending.Token);
                await stream.WriteAsync(Answer(frame), _ending.Token);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The mirror or the test has ended the connection.
        }
    }

    private ReadOnlyMemory<byte> Answer(byte[] frame)
    {
        var reader = new WireReader(new ReadOnlySequence<byte>(frame));
        var (key, version, correlationId, _) = RequestHeader.Read(ref reader);
        if (key == ApiKey.Fetch && RawAnswer is { } raw)
        {
            HasSentRawAnswer = true;
            return raw;
        }

        IResponseMessage answer = key switch
        {
            ApiKey.ApiVersions => Versions(),
            ApiKey.Metadata => Metadata(),
            ApiKey.ListOffsets => Start(),
            _ => new FetchResponse
            {
                Responses =
                [
                    new()
                    {
                        Topic = MirroringBroker.Topic,
                        Partitions = FetchRequest.Read(ref reader, version).Topics[0].Partitions.ConvertAll(Fetch),
                    },
                ],
            },
        };
        var (api, bytes) = (ApiTable.Find(key)!, new ArrayBufferWriter<byte>());
        Frame.WriteResponse(bytes, api, version, correlationId, answer, Frame.ResponseSize(api, version, answer));
        return bytes.WrittenMemory;
    }

    private ApiVersionsResponse Versions() =>
        new()
        {
            ApiKeys =
            [
                new() { ApiKey = ApiKey.Fetch, MaxVersion = FetchVersion },
                new() { ApiKey = ApiKey.ListOffsets, MaxVersion = 6 },
                new() { ApiKey = ApiKey.Metadata, MaxVersion = 11 },
            ],
        };

    private MetadataResponse Metadata() =>
        new()
        {
            ClusterId = Cluster,
            Brokers =
            [
                new()
                {
                    NodeId = 1,
                    Host = "127.0.0.1",
                    Port = Address.Port,
                },
            ],
            Topics =
            [
                new()
                {
                    Name = MirroringBroker.Topic,
                    Partitions =
                    [
                        new() { LeaderId = 1, LeaderEpoch = 0 },
                        new()
                        {
                            PartitionIndex = 1,
                            LeaderId = 1,
                            LeaderEpoch = 0,
                        },
                    ],
                },
            ],
        };

    private ListOffsetsResponse Start() =>
        new() { Topics = [new() { Name = MirroringBroker.Topic, Partitions = [new() { Offset = Log.Start }] }] };

    private FetchResponse.PartitionData Fetch(FetchRequest.FetchPartition asked)
    {
        var (log, offset) = (asked.Partition == 0 ? Log : Second!, asked.FetchOffset);
        var data = new FetchResponse.PartitionData { ErrorCode = ErrorCode.OffsetOutOfRange, HighWatermark = -1 };
        if (asked.LastFetchedEpoch >= 0 && log.EpochEnd < offset)
        {
            data = new()
            {
                HighWatermark = log.End,
                DivergingEpoch = new() { Epoch = asked.LastFetchedEpoch, EndOffset = log.EpochEnd.Value },
            };
        }
        else if (offset >= log.Start && offset <= log.End)
        {
            byte[] records =
            [
                .. log.Batches.Where(batch => SourceLog.EndOf(batch) > offset).SelectMany(bytes => bytes),
            ];
            data = new()
            {
                HighWatermark = log.End,
                LastStableOffset = log.LastStable ?? log.End,
                LogStartOffset = log.ToldStart ?? log.Start,
                Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(records)),
            };
        }

        data.PartitionIndex = asked.Partition;
        return data;
    }
}

internal sealed record SourceLog(params byte[][] Batches)
{
    public long Start { get; init; }

    /// <summary>The start that fetches name; null for the true one.</summary>
    public long? ToldStart { get; init; }

    /// <summary>Where the epoch that a fetch names has ended; null if it goes on.</summary>
    public long? EpochEnd { get; init; }

    /// <summary>Null for the end.</summary>
    public long? LastStable { get; init; }

    public long End => Batches is [.., var last] ? EndOf(last) : Start;

    public static long EndOf(byte[] batch) =>
        RecordBatchHeader.TryRead(batch, out var header)
            ? header.NextOffset.Value
            : BinaryPrimitives.ReadInt64BigEndian(batch) + 1;
}
