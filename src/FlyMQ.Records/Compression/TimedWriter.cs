namespace FlyMQ.Records.Compression;

/// <summary>Stops a writer that takes too long. The time of a codec depends on the bytes, and a client can choose some that take a hundred times as long as others.</summary>
internal sealed class TimedWriter(PieceWriter writer, TimeProvider time, TimeSpan limit) : PieceWriter
{
    private const int BytesBetweenLooks = 64 << 10;

    private readonly long _beganAt = time.GetTimestamp();

    /// <exception cref="TimeoutException"/>
    public override void Write(ReadOnlySpan<byte> piece)
    {
        for (var at = 0; at < piece.Length; at += BytesBetweenLooks)
        {
            if (time.GetElapsedTime(_beganAt) > limit)
            {
                throw new TimeoutException($"The codec has worked on one batch for more than {limit}.");
            }

            writer.Write(piece.Slice(at, Math.Min(BytesBetweenLooks, piece.Length - at)));
        }
    }

    public override void End() => writer.End();

    public override void Dispose() => writer.Dispose();
}
