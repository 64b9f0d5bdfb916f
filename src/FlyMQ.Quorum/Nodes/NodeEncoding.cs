using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Nodes;

/// <summary>The bytes of one kind of request or answer between nodes.</summary>
public sealed record NodeEncoding<T>(Func<T, ReadOnlyMemory<byte>> Encode, Func<ReadOnlyMemory<byte>, T> Decode);

public static class NodeEncoding
{
    /// <summary>For a message that is bytes already, or is empty.</summary>
    public static NodeEncoding<ReadOnlyMemory<byte>> Raw { get; } = new(bytes => bytes, bytes => bytes);

    public static NodeEncoding<T> Of<T>()
        where T : INodeMessage<T> => Of<T>(static (writer, message) => message.Write(writer), T.Read);

    public static NodeEncoding<T> Of<T>(Action<MetadataWriter, T> write, MetadataReader.Fields<T> read) =>
        new(
            message =>
            {
                var writer = new MetadataWriter();
                write(writer, message);
                return writer.Written;
            },
            bytes =>
            {
                var reader = new MetadataReader(bytes.Span);
                return read(ref reader);
            }
        );
}
