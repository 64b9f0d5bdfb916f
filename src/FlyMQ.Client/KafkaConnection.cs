using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Client;

/// <summary>Sends any Kafka request over a stream, one at a time, in its newest stable version.</summary>
/// <param name="stream">The connection. The caller opens and closes it.</param>
/// <param name="maxAnswerBytes">A larger answer is refused unread.</param>
public sealed class KafkaConnection(Stream stream, string clientId, int maxAnswerBytes)
{
    /// <exception cref="IOException">No answer came, also after a cancellation. The stream is then of no use.</exception>
    public Task<TResponse> AskAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        CancellationToken cancellation
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        AskAsync(request, TRequest.Api.StableVersions.Max, cancellation);

    /// <summary>The same in a version that the caller has agreed on with the broker.</summary>
    internal async Task<TResponse> AskAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        short version,
        CancellationToken cancellation
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var frame = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(frame, version, correlationId: 0, clientId, request);
        try
        {
            await stream.WriteAsync(frame.WrittenMemory, cancellation).ConfigureAwait(false);
            var prefix = await ReadAsync(Frame.SizePrefix, cancellation).ConfigureAwait(false);
            var size = BinaryPrimitives.ReadInt32BigEndian(prefix);
            if (size <= 0 || size > maxAnswerBytes)
            {
                throw new IOException($"The answer to {TRequest.Api.Name} announces {size} bytes.");
            }

            var answer = await ReadAsync(size, cancellation).ConfigureAwait(false);
            return Frame.ReadResponse<TResponse>(new ReadOnlySequence<byte>(answer), version, out _);
        }
        catch (Exception e) when (e is OperationCanceledException or EndOfStreamException)
        {
            throw new IOException($"{TRequest.Api.Name} got no answer.", e);
        }
    }

    private async Task<byte[]> ReadAsync(int count, CancellationToken cancellation)
    {
        var bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes, cancellation).ConfigureAwait(false);
        return bytes;
    }
}
