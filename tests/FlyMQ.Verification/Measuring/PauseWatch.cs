using System.Diagnostics;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Measuring;

/// <summary>Measures how long each fault of a soak stops acks=all. The task that makes the faults calls it.</summary>
internal sealed class PauseWatch(ClusterUnderTest cluster, Load load, ClusterChaos chaos) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly MeasuredTopic _topic = new(cluster, "measured", MeasuredTopic.LedByAll);
    private Fault? _kind;
    private long _began;
    private long _causeEnded;

    public async Task StartAsync()
    {
        await RequireAsync(Wrong.Refused, "a topic to be created", () => _topic.TryCreateAsync(retentionMs: -1));
        _topic.StartProducing();
        await UntilFlowingAsync();
    }

    /// <param name="kind">Null for a fault that meets another one. Its pause is not counted.</param>
    public void BeginFault(Fault? kind) => (_kind, _began) = (kind, Stopwatch.GetTimestamp());

    public void EndCause() => _causeEnded = Stopwatch.GetTimestamp();

    /// <summary>Records have to flow while the cause lasts. The run goes on after such a finding.</summary>
    public Task RequireFlowAsync()
    {
        var since = Stopwatch.GetTimestamp();
        return RequireAsync(Wrong.Unhealed, "acks=all to flow during the fault", () =>
            Task.FromResult(_topic.FindStall(since))
        );
    }

    public async Task EndFaultAsync()
    {
        await UntilFlowingAsync();
        if (_kind is { } kind)
        {
            var pauses = _topic.PausesSince(_began).ToLookup(pause => pause.Began < _causeEnded, pause => pause.Length);
            var (during, after) = (pauses[true].Max(), pauses[false].DefaultIfEmpty().Max());
            load.Pauses.Add(kind, during, after);
            cluster.Note(
                $"{kind} paused acks=all for {during.TotalSeconds:0.0} s, and later for {after.TotalSeconds:0.0} s"
            );
        }
    }

    public async Task VerifyAsync()
    {
        await _topic.StopProducingAsync();
        await RequireAsync(Wrong.Lost, "every acknowledged record", _topic.FindLossAsync);
    }

    public ValueTask DisposeAsync() => _topic.DisposeAsync();

    private Task UntilFlowingAsync()
    {
        var since = Stopwatch.GetTimestamp();
        return chaos.UntilAsync("acks=all to flow", () => _topic.FindStall(since));
    }

    private async Task RequireAsync(Wrong kind, string wanted, Func<Task<string?>> flaw)
    {
        for (var clock = Stopwatch.StartNew(); await flaw() is { } found; await chaos.HoldAsync(100, 100))
        {
            if (clock.Elapsed > Patience)
            {
                load.Report(kind, wanted, $"{found} after {Patience.TotalSeconds} s");
                return;
            }
        }
    }
}
