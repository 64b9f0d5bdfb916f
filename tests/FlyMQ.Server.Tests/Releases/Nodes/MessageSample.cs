using System.Buffers;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>A request or an answer between nodes. Its fields have different values, so that a swap shows.</summary>
/// <param name="Name">Begins with "request" or "answer".</param>
/// <param name="Write">Encodes the sample as the node does.</param>
/// <param name="Rewrite">Decodes bytes as the node does, and encodes the result.</param>
internal sealed record MessageSample(NodeApi Api, string Name, Func<byte[]> Write, Func<byte[], byte[]> Rewrite)
{
    public const string Request = "request",
        Answer = "answer";

    public static readonly Guid A = new("00112233-4455-6677-8899-aabbccddeeff"),
        B = new("ffeeddcc-bbaa-9988-7766-554433221100");

    public static IEnumerable<MessageSample> All =>
        [.. QuorumSamples.All, .. BrokerSamples.All, .. AdminSamples.All, .. ShareSamples.All, .. SavepointSamples.All];

    /// <summary>Every release passes over bytes after the fields that it knows, so fields may be appended.</summary>
    public bool MayGrow { get; init; }

    public string Key => $"{(short)Api} {Api} {Name}";

    public static MessageSample Of<T>(NodeApi api, string name, T value, Func<T, byte[]> write, Func<byte[], T> read) =>
        new(api, name, () => write(value), bytes => write(read(bytes)));

    public static MessageSample Of<T>(NodeApi api, string name, T value, NodeEncoding<T> encoding) =>
        Of(api, name, value, message => encoding.Encode(message).ToArray(), bytes => encoding.Decode(bytes));

    /// <summary>A message without a body. Its receiver does not look at one.</summary>
    public static MessageSample Empty(NodeApi api, string name) => new(api, name, () => [], _ => []) { MayGrow = true };

    public static byte[] Written(Action<IBufferWriter<byte>> write)
    {
        var writer = new ArrayBufferWriter<byte>();
        write(writer);
        return writer.WrittenSpan.ToArray();
    }
}
