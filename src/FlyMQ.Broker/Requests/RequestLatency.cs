using System.Buffers;
using System.Diagnostics;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// The latency histograms that a request is recorded in: those of its topics. For a single topic this allocates nothing; several need a pooled array until the request
/// is answered. Used by one thread at a time: the handler's, then the connection's.
/// </summary>
public struct RequestLatency
{
    /// <summary>The most histograms that are searched one by one. A request adds one for each of its partitions, so more of them need a set.</summary>
    private const int MaxSearched = 32;

    private LatencyHistogram? _only;
    private LatencyHistogram[]? _several;
    private HashSet<LatencyHistogram>? _known;
    private int _count;

    /// <summary>Adds a histogram. It is recorded in once, however often it is added.</summary>
    public void Add(LatencyHistogram histogram)
    {
        if (_only is null)
        {
            _only = histogram;
            return;
        }

        if (ReferenceEquals(_only, histogram) || !IsNew(histogram))
        {
            return;
        }

        if (_several is null || _count == _several.Length)
        {
            var larger = ArrayPool<LatencyHistogram>.Shared.Rent(Math.Max(8, 2 * _count));
            _several.AsSpan(0, _count).CopyTo(larger);
            Return();
            _several = larger;
        }

        _several[_count++] = histogram;
    }

    /// <summary>Records the latency of the answered request in all histograms.</summary>
    /// <param name="span">The request's; default when it is not traced.</param>
    /// <param name="at">Now, where it is.</param>
    public void Record(TimeSpan elapsed, ActivityContext span = default, DateTimeOffset at = default)
    {
        if (_only is null)
        {
            return;
        }

        var exemplar = span.TraceId == default ? null : new LatencyExemplar(span.TraceId, span.SpanId, elapsed, at);
        _only.Record(elapsed, exemplar);
        foreach (var histogram in _several.AsSpan(0, _count))
        {
            histogram.Record(elapsed, exemplar);
        }

        Return();
        _several = null;
        (_only, _known, _count) = (null, null, 0);
    }

    private bool IsNew(LatencyHistogram histogram)
    {
        var added = _several.AsSpan(0, _count);
        return _count <= MaxSearched ? !added.Contains(histogram) : (_known ??= [.. added]).Add(histogram);
    }

    private readonly void Return()
    {
        if (_several is not null)
        {
            ArrayPool<LatencyHistogram>.Shared.Return(_several, clearArray: true);
        }
    }
}
