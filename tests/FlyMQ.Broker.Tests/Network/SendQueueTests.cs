using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Records that are sent from their file pin its pages. Fifteen clients that did not read pinned all memory of a container, and the system killed the broker.</summary>
public sealed class SendQueueTests : IDisposable
{
    private const int Pieces = 3, Large = 100_000;

    private readonly SocketMemory _memory = new((1L << 30) + (Pieces * (16L << 20)));
    private readonly List<IDisposable> _opened = [];
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public SendQueueTests()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
    }

    public void Dispose()
    {
        _opened.ForEach(opened => opened.Dispose());
        _listener.Dispose();
    }

    [Fact]
    public async Task Records_are_copied_while_clients_that_do_not_read_pin_enough_and_not_after_one_has_gone()
    {
        List<Connection> silent = [];
        for (var i = 0; i < Pieces; i++)
        {
            silent.Add(Connect(_memory));
            Assert.True(await silent[i].Send(Large).IsFromFile);
        }

        var reader = Connect(_memory);
        Assert.False(await reader.FetchAsync(Large));
        silent[0].Queue.Dispose();

        Assert.True(await reader.FetchAsync(Large));
    }

    [Fact]
    public async Task A_client_that_reads_gets_any_number_of_pieces_from_their_files()
    {
        var reader = Connect(_memory);
        for (var i = 0; i < 10 * Pieces; i++)
        {
            Assert.True(await reader.FetchAsync(Large));
            await Until.TrueAsync(() => Task.FromResult(Peers.SendingOf(reader.Server) is var sending && sending.Taken == sending.Written), "the acknowledgement");
        }

        // An answer without a file gives the last piece back.
        await reader.FetchAsync(10);
        Assert.All(Enumerable.Range(0, Pieces), _ => Assert.True(_memory.TryTakePiece()));
        Assert.False(_memory.TryTakePiece());
    }

    [Fact]
    public async Task A_piece_that_the_client_has_not_taken_stays_counted_at_the_next_answer()
    {
        var silent = Connect(_memory, receiveBytes: 4096);
        Assert.True(await silent.Send(Large).IsFromFile);

        await silent.Send(10).IsFromFile;

        Assert.Equal(Pieces - 1, Enumerable.Range(0, Pieces).Count(_ => _memory.TryTakePiece()));
    }

    [Theory]
    [InlineData(1L << 30, Large)]
    [InlineData(long.MaxValue, 60_000)]
    public async Task A_small_broker_copies_all_records_and_every_broker_copies_few(long memoryBytes, int recordBytes) =>
        Assert.False(await Connect(new SocketMemory(memoryBytes)).FetchAsync(recordBytes));

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    [InlineData(1000, true)]
    public void A_connection_in_a_crowd_has_a_receive_buffer_that_does_not_grow(int connections, bool isFixed)
    {
        const int socketLevel = 1, bufferLock = 72, receiveIsLocked = 2;
        var server = Connect(new SocketMemory(512 << 20), connections: connections).Server;
        var locks = new byte[sizeof(int)];

        server.GetRawSocketOption(socketLevel, bufferLock, locks);

        Assert.Equal(isFixed, (locks[0] & receiveIsLocked) != 0);
        Assert.True(!isFixed || server.ReceiveBufferSize <= Math.Max(128 << 10, (16 << 20) / connections));
    }

    private Connection Connect(SocketMemory sockets, int connections = 1, int receiveBytes = 400_000)
    {
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = receiveBytes };
        client.Connect(_listener.LocalEndPoint!);
        var server = _listener.Accept();
        // Room for one answer, so that no send waits.
        server.SendBufferSize = 2 * Large;
        _opened.AddRange([client, server]);
        var memory = new ConnectionMemory(limit: 1 << 30, new RequestMemory(limit: 1 << 30));
        var (blocks, time) = (new BlockPool(memory), TimeProvider.System);
        var services = new ConnectionServices(null!, memory, blocks, new SlowRequests(time), new NetworkEvents(NullLogger.Instance), time);
        var queue = sockets.Open(server, connections);
        var info = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 1));
        return new Connection(client, server, queue, new ResponseWriter(new SocketWriter(server, blocks), info, services, TimeSpan.FromSeconds(15), CancellationToken.None) { Queue = queue });
    }

    private sealed record Connection(Socket Client, Socket Server, SendQueue Queue, ResponseWriter Writer)
    {
        /// <summary>Sends an answer that the client does not read.</summary>
        public (byte[] Records, Task<bool> IsFromFile) Send(int recordBytes)
        {
            var records = new FileRecords(Server, recordBytes);
            return (records.Bytes, WriteAsync().WaitAsync(TimeSpan.FromSeconds(30)));

            async Task<bool> WriteAsync()
            {
                var response = new FetchResponse { Responses = [new() { Partitions = [new() { Records = records }] }] };
                // A thread for file reads would write an answer of this size in one piece.
                await Task.Run(() => Writer.WriteAsync(new Dispatched(ApiTable.Fetch, 12, 1, Context: null, default), response, answeredAt: 0).AsTask());
                await Writer.FlushAsync();
                return records.WasSent;
            }
        }

        /// <summary>Sends an answer, which the client reads and compares.</summary>
        /// <returns>Whether its records were sent from their file.</returns>
        public async Task<bool> FetchAsync(int recordBytes)
        {
            var (records, isFromFile) = Send(recordBytes);
            await using var stream = new NetworkStream(Client);
            var size = new byte[Frame.SizePrefix];
            await stream.ReadExactlyAsync(size);
            var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await stream.ReadExactlyAsync(frame);
            Assert.InRange(frame.AsSpan().IndexOf(records), 1, frame.Length);
            return await isFromFile;
        }
    }

    /// <summary>Stands for records in a file. It writes to the socket itself, as the system would.</summary>
    private sealed class FileRecords(Socket server, int length) : IRecordsSource
    {
        public byte[] Bytes { get; } = System.Security.Cryptography.RandomNumberGenerator.GetBytes(length);

        public bool WasSent { get; private set; }

        public int Length => length;

        public bool IsInFile => true;

        public void CopyTo(IBufferWriter<byte> destination, int position, int count) => destination.Write(Bytes.AsSpan(position, count));

        public int SendTo(SafeHandle socket, int position, int count)
        {
            WasSent = true;
            return server.Send(Bytes.AsSpan(position, count));
        }

        public void ReleaseMemory()
        {
        }

        public void Dispose()
        {
        }
    }
}
