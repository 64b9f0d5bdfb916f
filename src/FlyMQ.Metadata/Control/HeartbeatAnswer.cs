using System.Buffers;
using FlyMQ.Base.Clocks;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Control;

/// <summary>A voter's answer to a heartbeat. It tells a broker that gets no metadata whether it misses any.</summary>
/// <param name="LacksQuorum">The voter knows no leader. The empty answer of an earlier release reads as false.</param>
/// <param name="ImageVersion">The version of the metadata that the voter has applied.</param>
/// <param name="Time">The voter's own clock; null from an earlier release.</param>
public readonly record struct HeartbeatAnswer(bool LacksQuorum, long ImageVersion, TimeOfDay? Time = null)
{
    public static HeartbeatAnswer Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        return new HeartbeatAnswer(reader.Bool(), reader.Int(), reader.Bool() ? new(reader.Int(), reader.Int()) : null);
    }

    public void Write(IBufferWriter<byte> answer)
    {
        var writer = new MetadataWriter(capacity: 32);
        writer.Bool(LacksQuorum);
        writer.Int(ImageVersion);
        writer.Bool(Time is not null);
        if (Time is { } time)
        {
            writer.Int(time.EarliestMs);
            writer.Int(time.LatestMs);
        }

        answer.Write(writer.Written.Span);
    }
}
