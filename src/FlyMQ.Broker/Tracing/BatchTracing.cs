using System.Buffers;
using FlyMQ.Broker.Requests;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tracing;

/// <summary>
/// Decides once for each batch of a produce whether it is traced. It does so as late as it can, when the partition has accepted or refused the batch: most batches turn out to have no headers to search.
/// </summary>
internal sealed class BatchTracing(RequestTracing tracing, RequestContext request) : IAcceptanceListener
{
    private (string? Topic, int Partition, ReadOnlySequence<byte> Bytes) _batch;
    private ProduceTrace? _trace;
    private bool _isDecided;
    private bool _isAccepted;

    /// <summary>The trace of the present batch; null when it is not traced. A compressed batch is searched only once it is accepted, because the checks bound the work of opening it.</summary>
    public ProduceTrace? Trace => _isDecided ? _trace : Decide(mayHaveHeaders: !RecordBatchValidator.IsCompressed(_batch.Bytes));

    public void Begin(string? topic, int partition, in ReadOnlySequence<byte> batch) => (_batch, _trace, _isDecided, _isAccepted) = ((topic, partition, batch), null, false, false);

    public void OnAccepted(Partition partition, bool hasHeaders)
    {
        _isAccepted = true;
        Decide(hasHeaders)?.Appending(partition);
    }

    public void Appended(Partition partition, in AppendOutcome outcome)
    {
        if (!_isAccepted)
        {
            if (outcome.Error == ErrorCode.RequestTimedOut)
            {
                // The batch was put off unopened. It may be accepted later, and then its headers decide.
                return;
            }

            Trace?.Appending(partition);
        }

        Trace?.Appended(partition, outcome);
    }

    private ProduceTrace? Decide(bool mayHaveHeaders)
    {
        if (!_isDecided)
        {
            (_trace, _isDecided) = (tracing.Produce(_batch.Bytes, request, mayHaveHeaders), true);
            _trace?.At(_batch.Topic, _batch.Partition);
        }

        return _trace;
    }
}
