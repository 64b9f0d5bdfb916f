using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>The body follows its headers late, and resumes its reader on the thread that brings it, as a broker's sockets do.</summary>
public sealed class WholeAnswersTests
{
    private readonly Pipe _body = new(
        new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false)
    );

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, HttpStatusCode.OK)]
    [InlineData(false, HttpStatusCode.Forbidden)]
    [InlineData(true, HttpStatusCode.NotFound)]
    public async Task The_SDK_parses_XML_from_memory_and_not_on_the_polling_thread(bool hasRange, HttpStatusCode status)
    {
        var parsed = ParseAsync();
        var poller = new Thread(() =>
        {
            "<late/>"u8.CopyTo(_body.Writer.GetSpan(7));
            _body.Writer.Advance(7);
            _body.Writer.Complete();
        });
        poller.Start();

        var (text, isBuffered, thread) = await parsed;

        Assert.Equal(("<late/>", true), (text, isBuffered));
        Assert.NotSame(poller, thread);

        async Task<(string, bool, Thread)> ParseAsync()
        {
            using var answer = await SendAsync(hasRange, status).ConfigureAwait(false);
            using var reader = new StreamReader(answer.Content.ReadAsStream(Ending));
            return (reader.ReadToEnd(), reader.BaseStream is MemoryStream, Thread.CurrentThread);
        }
    }

    [Fact]
    public async Task An_objects_bytes_are_not_buffered()
    {
        using var answer = await SendAsync(hasRange: true, HttpStatusCode.PartialContent);

        await _body.Writer.WriteAsync("late"u8.ToArray(), Ending);
        await _body.Writer.CompleteAsync();

        Assert.Equal("late", await answer.Content.ReadAsStringAsync(Ending));
    }

    private async Task<HttpResponseMessage> SendAsync(bool hasRange, HttpStatusCode status)
    {
        using var client = new HttpMessageInvoker(new WholeAnswers(new Store(status, _body.Reader)));
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://localhost/records");
        request.Headers.Range = hasRange ? new RangeHeaderValue(0, 3) : null;
        return await client.SendAsync(request, Ending).ConfigureAwait(false);
    }

    private sealed class Store(HttpStatusCode status, PipeReader body) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) => Task.FromResult(new HttpResponseMessage(status) { Content = new StreamContent(body.AsStream()) });
    }
}
