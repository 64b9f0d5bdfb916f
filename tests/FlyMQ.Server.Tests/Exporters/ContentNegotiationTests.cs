using FlyMQ.Observability.Prometheus;
using Microsoft.Extensions.Primitives;

namespace FlyMQ.Server.Tests.Exporters;

public sealed class ContentNegotiationTests
{
    [Theory]
    [InlineData(null, ExpositionFormat.Text)]
    [InlineData("", ExpositionFormat.Text)]
    [InlineData("*/*", ExpositionFormat.Text)]
    [InlineData("text/html,application/xhtml+xml,*/*;q=0.8", ExpositionFormat.Text)]
    [InlineData("application/openmetrics-text", ExpositionFormat.OpenMetrics)]
    [InlineData("application/openmetrics-text; version=\"1.0.0\"", ExpositionFormat.OpenMetrics)]
    [InlineData("application/openmetrics-text;version=0.0.1", ExpositionFormat.Text)]
    [InlineData("application/openmetrics-text;q=0", ExpositionFormat.Text)]
    [InlineData("application/openmetrics-text;q=0.3,text/plain;version=0.0.4;q=0.5", ExpositionFormat.Text)]
    // Prometheus 2.42 and 3 send these.
    [InlineData("application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q=0.5,*/*;q=0.1", ExpositionFormat.OpenMetrics)]
    [InlineData(
        "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=0.0.1;q=0.5,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2",
        ExpositionFormat.OpenMetrics)]
    internal void The_form_is_the_one_the_client_likes_best(string? accept, ExpositionFormat expected) =>
        Assert.Equal(expected, ContentNegotiation.FormatOf(new StringValues(accept)));

    /// <summary>The lenient parser began again at each character. One header of 32 KB kept a thread for half a minute.</summary>
    [Fact]
    public void A_malformed_header_is_read_only_once()
    {
        var accept = $"{new string('a', 500)}/b{string.Concat(Enumerable.Repeat(";a", 250))}@";

        Assert.InRange(Allocations.Of(() => ContentNegotiation.FormatOf(accept)), 0, 100 * accept.Length);
        Assert.Equal(ExpositionFormat.Text, ContentNegotiation.FormatOf(accept));
    }

    [Fact]
    public void A_very_long_header_is_ignored()
    {
        Assert.Equal(ExpositionFormat.Text, ContentNegotiation.FormatOf(Enumerable.Repeat("application/openmetrics-text", 40).ToArray()));
        Assert.False(ContentNegotiation.TakesGzip(string.Join(',', Enumerable.Repeat("gzip", 300))));
    }

    [Theory]
    [InlineData("a@, gzip", false)]
    [InlineData(null, false)]
    [InlineData("gzip", true)]
    [InlineData("deflate, GZIP;q=0.5, br", true)]
    [InlineData("gzip;q=0, *", false)]
    [InlineData("*", true)]
    [InlineData("identity", false)]
    public void Gzip_is_used_where_it_is_taken(string? accept, bool expected) => Assert.Equal(expected, ContentNegotiation.TakesGzip(new StringValues(accept)));
}
