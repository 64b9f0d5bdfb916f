namespace FlyMQ.Tiering.Http;

/// <summary>
/// Gives an SDK its XML only when all of it is there, and on a thread of the pool. An SDK parses with blocking reads, and
/// a broker's answers arrive on the threads that poll all sockets. A read there would wait for itself, and stop the clients.
/// </summary>
internal sealed class WholeAnswers(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>The longest answer is a listing of 1,000 keys, each of up to 1 KiB.</summary>
    private const int MaxBytes = 16 << 20;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        HttpResponseMessage? answer = null;
        try
        {
            answer = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            // An object's bytes are left to their reader, which does not block.
            var isOfObject = request.Headers.Range is not null || request.Headers.Contains("x-ms-range");
            if (!isOfObject || !answer.IsSuccessStatusCode)
            {
                await answer.Content.LoadIntoBufferAsync(MaxBytes, cancellationToken).ConfigureAwait(false);
            }

            return answer;
        }
        catch
        {
            answer?.Dispose();
            throw;
        }
        finally
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }
}
