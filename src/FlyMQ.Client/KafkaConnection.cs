using System.Buffers;
using System.Buffers.Binary;
using System.Net;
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
        var answer = await ReceiveAsync(request, version, NewMemory, cancellation).ConfigureAwait(false);
        if (answer.Length > 64 << 10)
        {
            // In a broker this may be a thread that polls sockets.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        // A broker refuses a greeting that is too new in version 0 (KIP-511). The error follows the correlation id.
        if (
            TRequest.Api.Key == ApiKey.ApiVersions
            && answer.Span is [_, _, _, _, 0, (byte)ErrorCode.UnsupportedVersion, ..]
        )
        {
            version = 0;
        }

        return Frame.ReadResponse<TResponse>(new ReadOnlySequence<byte>(answer), version, out _);

        ValueTask<Memory<byte>> NewMemory(int size, CancellationToken _) =>
            size <= maxAnswerBytes ? new(new byte[size]) : throw WrongSize(TRequest.Api, size);
    }

    /// <summary>Returns the answer's frame without its size, in memory of the caller.</summary>
    internal async Task<Memory<byte>> ReceiveAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        short version,
        Func<int, CancellationToken, ValueTask<Memory<byte>>> memoryFor,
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
            var prefix = new byte[Frame.SizePrefix];
            await stream.ReadExactlyAsync(prefix, cancellation).ConfigureAwait(false);
            var size = BinaryPrimitives.ReadInt32BigEndian(prefix);
            var answer =
                size > 0
                    ? await memoryFor(size, cancellation).ConfigureAwait(false)
                    : throw WrongSize(TRequest.Api, size);
            await stream.ReadExactlyAsync(answer, cancellation).ConfigureAwait(false);
            return answer;
        }
        catch (Exception e) when (e is OperationCanceledException or EndOfStreamException)
        {
            throw new IOException($"{TRequest.Api.Name} got no answer.", e);
        }
    }

    private static IOException WrongSize(ApiDescription api, int size) =>
        new(
            $"The answer to {api.Name} announces {size} bytes.",
            size == BinaryPrimitives.ReadInt32BigEndian("HTTP"u8)
                ? new ProtocolViolationException("speaks HTTP. Give the address that Kafka's clients use.")
                : null
        );
}
