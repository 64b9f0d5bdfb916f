using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>Stands before a broker, and offers only APIs that read, in the versions of Kafka 2.8.</summary>
internal sealed class OldKafkaProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _accepting;
    private volatile bool _isSilent;

    public OldKafkaProxy(int brokerPort)
    {
        _listener.Start();
        _accepting = AcceptAsync(brokerPort);
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>The newest version that it offers of each API. Change it before the first connection.</summary>
    public Dictionary<ApiKey, short> Newest { get; } =
        new()
        {
            [ApiKey.Fetch] = 12,
            [ApiKey.ListOffsets] = 6,
            [ApiKey.Metadata] = 11,
            [ApiKey.OffsetFetch] = 7,
            [ApiKey.ListGroups] = 4,
            [ApiKey.SaslHandshake] = 1,
            [ApiKey.ApiVersions] = 3,
            [ApiKey.OffsetForLeaderEpoch] = 4,
            [ApiKey.DescribeAcls] = 2,
            [ApiKey.DescribeConfigs] = 4,
            [ApiKey.DescribeLogDirs] = 2,
            [ApiKey.SaslAuthenticate] = 2,
            [ApiKey.DescribeClientQuotas] = 1,
            [ApiKey.DescribeUserScramCredentials] = 0,
        };

    /// <summary>Requests that it does not offer.</summary>
    public ConcurrentQueue<string> Unexpected { get; } = [];

    /// <summary>Changes the answers to Metadata.</summary>
    public Action<MetadataResponse>? OnMetadata { get; set; }

    /// <summary>Kafka's logs have so many records above their high watermarks, which consumers are not told.</summary>
    public int Uncommitted { get; set; }

    /// <summary>From now on it takes requests, and answers none.</summary>
    public void FallSilent() => _isSilent = true;

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _ending.Dispose();
    }

    private ReadOnlyMemory<byte> Offer(byte[] request, short version)
    {
        // A broker refuses a greeting that is too new in version 0 (KIP-511).
        var isKnown = version <= Newest[ApiKey.ApiVersions];
        version = isKnown ? version : (short)0;
        var offer = new ApiVersionsResponse
        {
            ErrorCode = isKnown ? ErrorCode.None : ErrorCode.UnsupportedVersion,
            ApiKeys =
            [
                .. Newest.Select(api => new ApiVersionsResponse.ApiVersion
                {
                    ApiKey = api.Key,
                    MaxVersion = api.Value,
                }),
            ],
        };
        var (frame, api) = (new ArrayBufferWriter<byte>(), ApiVersionsRequest.Api);
        var correlationId = BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(8));
        Frame.WriteResponse(frame, api, version, correlationId, offer, Frame.ResponseSize(api, version, offer));
        return frame.WrittenMemory;
    }

    private static bool AsksForLogEnds(byte[] request, short version)
    {
        var reader = new WireReader(request.AsMemory(Frame.SizePrefix));
        RequestHeader.Read(ref reader);
        return ListOffsetsRequest.Read(ref reader, version).ReplicaId != -1;
    }

    private static ReadOnlyMemory<byte> Changed<T>(ApiDescription api, short version, byte[] frame, Action<T> change)
        where T : class, IResponseMessage<T>
    {
        var answer = Frame.ReadResponse<T>(new(frame.AsMemory(Frame.SizePrefix)), version, out var correlationId);
        change(answer);
        var bytes = new ArrayBufferWriter<byte>();
        Frame.WriteResponse(bytes, api, version, correlationId, answer, Frame.ResponseSize(api, version, answer));
        return bytes.WrittenMemory;
    }

    private async Task AcceptAsync(int brokerPort)
    {
        List<Task> served = [];
        try
        {
            while (true)
            {
                served.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_ending.Token), brokerPort));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(served);
        }
    }

    private async Task ServeAsync(TcpClient accepted, int brokerPort)
    {
        using var client = accepted;
        using var broker = new TcpClient();
        try
        {
            await broker.ConnectAsync(IPAddress.Loopback, brokerPort, _ending.Token);
            while (true)
            {
                var request = await ReadAsync(client);
                var api = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(request.AsSpan(4));
                var version = BinaryPrimitives.ReadInt16BigEndian(request.AsSpan(6));
                if (api != ApiKey.ApiVersions && version > Newest.GetValueOrDefault(api, (short)-1))
                {
                    Unexpected.Enqueue($"{api} {version}");
                }

                await broker.GetStream().WriteAsync(request, _ending.Token);
                var answer = await ReadAsync(broker);
                await Task.Delay(_isSilent ? Timeout.Infinite : 0, _ending.Token);
                await client
                    .GetStream()
                    .WriteAsync(
                        api switch
                        {
                            ApiKey.ApiVersions => Offer(request, version),
                            ApiKey.Metadata when OnMetadata is { } change => Changed(
                                MetadataRequest.Api,
                                version,
                                answer,
                                change
                            ),
                            ApiKey.ListOffsets when AsksForLogEnds(request, version) => Changed<ListOffsetsResponse>(
                                ListOffsetsRequest.Api,
                                version,
                                answer,
                                ends => ends.Topics[0].Partitions[0].Offset += Uncommitted
                            ),
                            _ => answer,
                        },
                        _ending.Token
                    );
            }
        }
        catch (Exception error) when (error is IOException or SocketException or OperationCanceledException)
        {
            // One side has gone.
        }
    }

    private async Task<byte[]> ReadAsync(TcpClient peer)
    {
        var frame = new byte[Frame.SizePrefix];
        await peer.GetStream().ReadExactlyAsync(frame, _ending.Token);
        Array.Resize(ref frame, Frame.SizePrefix + BinaryPrimitives.ReadInt32BigEndian(frame));
        await peer.GetStream().ReadExactlyAsync(frame.AsMemory(Frame.SizePrefix), _ending.Token);
        return frame;
    }
}
