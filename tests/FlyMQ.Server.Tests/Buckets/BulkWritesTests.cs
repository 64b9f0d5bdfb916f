using FlyMQ.Base.Buffers;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Server.Tests.Buckets;

public sealed class BulkWritesTests
{
    private const int RecordBytes = 16 << 10;

    [Fact]
    public async Task An_upload_is_encrypted_on_the_pool_and_takes_one_send_for_each_piece()
    {
        var content = new byte[(2 * BulkWrites.PieceBytes) + 5];
        new Random(1).NextBytes(content);
        using var socket = new FullSocket();
        using var gathering = new GatheringStream(socket);
        using var tls = new Records(gathering);
        using var writes = new BulkWrites(tls, gathering);

        await writes.WriteAsync(content, TestContext.Current.CancellationToken);

        Assert.Equal(content, socket.ToArray());
        Assert.Equal([BulkWrites.PieceBytes, BulkWrites.PieceBytes, 5], socket.Sends);
        Assert.False(tls.HasLeftPool);
    }

    /// <summary>Each send waits, and resumes its writer on a thread of its own, as a broker's sockets do.</summary>
    private sealed class FullSocket : MemoryStream
    {
        public List<int> Sends { get; } = [];

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Write(buffer.Span);
            Sends.Add(buffer.Length);
            var sent = new TaskCompletionSource();
            new Thread(sent.SetResult).Start();
            return new(sent.Task);
        }
    }

    /// <summary>Cuts writes into records as TLS does.</summary>
    private sealed class Records(Stream inner) : MemoryStream
    {
        public bool HasLeftPool { get; private set; }

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            for (var at = 0; at < buffer.Length; at += RecordBytes)
            {
                HasLeftPool |= !Thread.CurrentThread.IsThreadPoolThread;
                await inner
                    .WriteAsync(buffer[at..Math.Min(buffer.Length, at + RecordBytes)], cancellationToken)
                    .ConfigureAwait(false);
            }
        }
    }
}
