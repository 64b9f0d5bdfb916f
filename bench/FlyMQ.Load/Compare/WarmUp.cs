using FlyMQ.Load.Cluster;

namespace FlyMQ.Load.Compare;

/// <summary>Repeats a load until Java's compilers take little of the brokers' CPU time. FlyMQ needs one lap.</summary>
internal static class WarmUp
{
    private const double WarmShare = 0.05;
    private const int MaxLaps = 12;

    public static void Run(IReadOnlyList<BrokerProcess> brokers, Action lap)
    {
        for (var (laps, share) = (0, 1.0); laps < MaxLaps && share >= WarmShare; laps++)
        {
            var (all, compilers) = (Sum(CpuClock.SecondsOf), Sum(CpuClock.CompilerSecondsOf));
            lap();
            share = (Sum(CpuClock.CompilerSecondsOf) - compilers) / (Sum(CpuClock.SecondsOf) - all);
            if (share > 0)
            {
                Console.Error.WriteLine($"Warm-up, lap {laps + 1}: the compilers took {100 * share:F0} %");
            }
        }

        double Sum(Func<int, double> secondsOf) => brokers.Sum(broker => secondsOf(broker.ProcessId));
    }
}
