using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Control;

public enum BrokerCondition : byte
{
    /// <summary>Registered, and still opening or checking its logs.</summary>
    Starting,

    Ready,

    /// <summary>It serves, but its disk takes no records of clients. It gets no leaderships back meanwhile.</summary>
    DiskFull,

    /// <summary>Its storage takes no more writes, and it wants to be fenced.</summary>
    Failed,
}

/// <summary>A broker's sign of life. Every voter gets it, so that a new controller knows at once who is gone.</summary>
/// <param name="ImageVersion">The version of the metadata that the broker has applied.</param>
public readonly record struct BrokerHeartbeat(long BrokerEpoch, long ImageVersion, BrokerCondition Condition)
{
    private const int Size = 17;

    public DiskDelay Disk { get; init; }

    /// <summary>The nodes that answer none of the broker's fetches.</summary>
    public ImmutableArray<int> Unreachable
    {
        get => field.IsDefault ? [] : field;
        init => field = value.IsEmpty ? default : value;
    }

    public static BrokerHeartbeat Read(ReadOnlySpan<byte> bytes)
    {
        var rest = new MetadataReader(bytes[Size..]);
        return new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            (BrokerCondition)bytes[16]
        )
        {
            Disk = new DiskDelay(rest.Int(), rest.Int(), rest.Int()),
            Unreachable = rest.Ints(),
        };
    }

    public void Write(IBufferWriter<byte> writer)
    {
        var bytes = writer.GetSpan(Size);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, BrokerEpoch);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], ImageVersion);
        bytes[16] = (byte)Condition;
        writer.Advance(Size);
        // Earlier releases pass over the rest.
        if (Disk != default || !Unreachable.IsEmpty)
        {
            var rest = new MetadataWriter();
            rest.Int(Disk.PendingMs);
            rest.Int(Disk.LastSlowMs);
            rest.Int(Disk.SlowForMs);
            rest.Ints(Unreachable.AsSpan());
            writer.Write(rest.Written.Span);
        }
    }
}
