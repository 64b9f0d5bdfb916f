using FlyMQ.Admin.Trails;
using FlyMQ.Http;
namespace FlyMQ.Admin.Api;

/// <summary>The body of an answer. While a slow client takes it, others read the trail.</summary>
internal sealed class SentBody(Stream body, ReadingTurn turn, AdminConnection connection) : Stream
{
    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override void Write(byte[] buffer, int offset, int count)
    {
        turn.While(() => body.Write(buffer, offset, count));
        connection.Moved();
    }

    public override void Flush()
    {
        // Every write is sent at once.
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
