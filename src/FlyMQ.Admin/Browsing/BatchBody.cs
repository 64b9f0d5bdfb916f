using System.Buffers.Binary;
using FlyMQ.Admin.Routing;
using FlyMQ.Http;
using FlyMQ.Records;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Admin.Browsing;

/// <summary>Reads a body of batches. Each has its partition before it, as four bytes, big-endian.</summary>
internal static class BatchBody
{
    public static async Task<List<(int Partition, ReadOnlyMemory<byte> Bytes)>> ReadAsync(AdminCall call)
    {
        var request = call.Http.Request;
        if (call.Http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false })
        {
            return [];
        }

        var length = request.ContentLength
            ?? throw new ApiException(
                new HttpProblem(StatusCodes.Status411LengthRequired, "Batches need a Content-Length.")
            );
        if (length > call.Http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize)
        {
            throw new BadHttpRequestException("The body is too large.", StatusCodes.Status413PayloadTooLarge);
        }

        var body = GC.AllocateUninitializedArray<byte>((int)length);
        await request.Body.ReadExactlyAsync(body, call.Aborted);
        return Split(body);
    }

    private static List<(int Partition, ReadOnlyMemory<byte> Bytes)> Split(ReadOnlyMemory<byte> body)
    {
        List<(int, ReadOnlyMemory<byte>)> batches = [];
        while (!body.IsEmpty)
        {
            var rest = body[Math.Min(sizeof(int), body.Length)..];
            if (
                !RecordBatchHeader.TryRead(rest.Span, out var header)
                || header.SizeInBytes < RecordBatchHeader.Size
                || header.SizeInBytes > rest.Length
            )
            {
                throw ApiException.Bad($"Batch {batches.Count + 1} is cut off or malformed, so none was written.");
            }

            batches.Add((BinaryPrimitives.ReadInt32BigEndian(body.Span), rest[..header.SizeInBytes]));
            body = rest[header.SizeInBytes..];
        }

        return batches;
    }
}
