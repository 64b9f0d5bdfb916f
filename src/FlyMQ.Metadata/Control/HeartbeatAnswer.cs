using System.Buffers;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Control;

/// <summary>A voter's answer to a heartbeat. It tells a broker that gets no metadata whether it misses any.</summary>
/// <param name="LacksQuorum">The voter knows no leader. The empty answer of an earlier release reads as false.</param>
/// <param name="ImageVersion">The version of the metadata that the voter has applied.</param>
internal readonly record struct HeartbeatAnswer(bool LacksQuorum, long ImageVersion)
{
    public static HeartbeatAnswer Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        return new HeartbeatAnswer(reader.Bool(), reader.Int());
    }

    public void Write(IBufferWriter<byte> answer)
    {
        var writer = new MetadataWriter(capacity: 16);
        writer.Bool(LacksQuorum);
        writer.Int(ImageVersion);
        answer.Write(writer.Written.Span);
    }
}
