using FlyMQ.Partitions.Leader;
using FlyMQ.Records;

namespace FlyMQ.Broker.Producing;

/// <summary>Makes the check for the records of a topic that asks for one.</summary>
public delegate ISchemaCheck NewSchemaCheck(string topic, SchemaValidation asked);

/// <summary>The schema checks of one produce. The batches of a topic share one, and the request waits for one read barrier at most.</summary>
internal sealed class RoundChecks(NewSchemaCheck newCheck, SharedBarrier barrier)
{
    private (string Topic, SchemaValidation Asked, ISchemaCheck Check)? _last;
    private bool? _isCurrent;

    public ISchemaCheck For(string topic, SchemaValidation asked)
    {
        if (_last is not { } last || last.Topic != topic || last.Asked != asked)
        {
            _last = last = (topic, asked, newCheck(topic, asked));
        }

        last.Check.IsCurrent = _isCurrent == true;
        return last.Check;
    }

    /// <returns>False if the quorum does not answer.</returns>
    public async ValueTask<bool> TryCatchUpAsync(ISchemaCheck check, CancellationToken abandoned)
    {
        _isCurrent ??= await barrier.PassAsync().WaitAsync(abandoned).ConfigureAwait(false);
        check.IsCurrent = _isCurrent.Value;
        return _isCurrent.Value;
    }
}
