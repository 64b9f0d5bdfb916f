using FlyMQ.Base.Buffers;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Nodes;

/// <summary>A request or an answer on a multiplexed connection.</summary>
/// <param name="Api"><see cref="NodeApi.Multiplex"/> cancels a call. The callee sends that frame back at once.</param>
/// <param name="Call">The caller's number for the request.</param>
/// <param name="Message">The bytes that the request or the answer has on any other connection.</param>
internal readonly record struct CallFrame(NodeApi Api, long Call, ReadOnlyMemory<byte> Message)
{
    /// <summary>An answer with this API says that the handler was cancelled, or has failed.</summary>
    public const NodeApi Failed = (NodeApi)(-2);

    public const int MaxMessageBytes = FrameBuffer.MaxBytes - NumbersBytes;

    /// <summary>The most that the call's number and the message's length take.</summary>
    private const int NumbersBytes = 20;

    /// <returns>A frame with its own copy of the message.</returns>
    /// <exception cref="IOException">The body is no frame.</exception>
    public static CallFrame Decode(NodeApi api, ReadOnlySpan<byte> body)
    {
        try
        {
            var reader = new MetadataReader(body);
            return new CallFrame(api, reader.Int(), reader.Bytes().AsMemory());
        }
        catch (MetadataFormatException error)
        {
            throw new IOException($"a frame of {api} is malformed: {error.Message}", error);
        }
    }

    public ReadOnlyMemory<byte> Encode()
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Message.Length, MaxMessageBytes);
        var writer = new MetadataWriter(NumbersBytes + Message.Length);
        writer.Int(Call);
        writer.Bytes(Message.Span);
        return writer.Written;
    }
}
