using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Storage;

namespace FlyMQ.Observability.Metrics;

/// <summary>
/// Lets only so many series through, and cuts long labels. Topics and groups are rolled up long before, so the bound is for what nobody reckoned with. Metrics of the broker as
/// a whole (families without labels) always come through. Every exporter reads the page through this, so all of them show the same series.
/// </summary>
internal sealed class BoundedSink(IMetricSink page, SeriesCount series) : IMetricSink
{
    /// <summary>Ids of new groups are shorter. Older ones may have 32,767 characters, and each scrape repeats them in a dozen series.</summary>
    private const int MaxLabelChars = 256;

    /// <summary>The value, and the signs between it and the labels.</summary>
    private const int BytesOfRest = 24;

    private static readonly SearchValues<char> Escaped = SearchValues.Create("\\\"\n");

    // A hash of a long text takes longer than writing a series, so it is kept for as long as the text.
    private static readonly ConditionalWeakTable<string, string> Cuts = [];

    public void Begin(MetricFamily family) => page.Begin(family);

    public void Sample(MetricFamily family, long value, params ReadOnlySpan<string> labels)
    {
        labels = Cut(labels);
        if (series.TryAdd(1, BytesOf(family, labels), isOfBroker: labels.IsEmpty))
        {
            page.Sample(family, value, labels);
        }
    }

    public void Sample(MetricFamily family, double value, params ReadOnlySpan<string> labels)
    {
        labels = Cut(labels);
        if (series.TryAdd(1, BytesOf(family, labels), isOfBroker: labels.IsEmpty))
        {
            page.Sample(family, value, labels);
        }
    }

    public void Sample(MetricFamily family, LatencyHistogram histogram, params ReadOnlySpan<string> labels)
    {
        labels = Cut(labels);
        // Sum and count beside the buckets.
        var lines = histogram.Buckets.Count + 2;
        if (series.TryAdd(lines, lines * BytesOf(family, labels), isOfBroker: labels.IsEmpty))
        {
            page.Sample(family, histogram, labels);
        }
    }

    public ValueTask FlushIfMuchAsync(CancellationToken cancellation) => page.FlushIfMuchAsync(cancellation);

    private static ReadOnlySpan<string> Cut(ReadOnlySpan<string> labels)
    {
        foreach (var label in labels)
        {
            if (label.Length >= MaxLabelChars)
            {
                var cut = labels.ToArray();
                for (var i = 0; i < cut.Length; i++)
                {
                    cut[i] = cut[i].Length < MaxLabelChars ? cut[i] : Cuts.GetValue(cut[i], static text => LabelText.Bounded(text, MaxLabelChars));
                }

                return cut;
            }
        }

        return labels;
    }

    /// <summary>The bytes of a line of the page, about. Over OTLP it is as many.</summary>
    private static long BytesOf(MetricFamily family, ReadOnlySpan<string> labels)
    {
        var bytes = BytesOfRest + family.NameBytes.Length;
        for (var i = 0; i < labels.Length; i++)
        {
            bytes += family.LabelBytes[i].Length + "=\"\",".Length + Encoding.UTF8.GetByteCount(labels[i]) + labels[i].AsSpan().CountAny(Escaped);
        }

        return bytes;
    }
}
