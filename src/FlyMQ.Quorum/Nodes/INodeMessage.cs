using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// A request or an answer between nodes, in the encoding of the metadata log. A later release may append fields.
/// </summary>
public interface INodeMessage<out TSelf>
{
    static abstract TSelf Read(ref MetadataReader reader);

    void Write(MetadataWriter writer);
}
