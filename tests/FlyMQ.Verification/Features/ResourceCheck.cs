using System.Globalization;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Features;

/// <summary>Samples the nodes' memory, handles and threads. They must stay within a node's memory, and must not grow.</summary>
internal sealed class ResourceCheck(FeatureScene scene) : IFeatureCheck
{
    public const int NodeMebibytes = 1024;

    private const int Parts = 6;
    private const double MostGrowth = 1.5;

    /// <summary>A shorter run is still filling its caches and pools.</summary>
    private static readonly TimeSpan ShortestForGrowth = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly string[] Names = ["MiB", "handles", "threads"];

    private readonly PeriodicTimer _timer = new(Interval);
    private readonly List<long[]> _samples = [];
    private readonly HashSet<int> _processes = [];
    private Task _sampling = Task.CompletedTask;

    public string Summary =>
        "the largest node, as medians of each sixth of the run: "
        + string.Join("; ", Names.Select((name, kind) => $"{name} {string.Join(' ', MediansOf(kind))}"))
        + (CanShowGrowth ? "" : " (too short for a check of growth, or with restarts)");

    // A restart hides a leak. And a replaced node has each segment that it copies open, until that has been idle for
    // minutes, so its handles grow with the topics that keep everything.
    private bool CanShowGrowth =>
        _samples.Count * Interval > ShortestForGrowth && _processes.Count == ClusterUnderTest.Ids.Count;

    public Task StartAsync()
    {
        _sampling = SampleAsync();
        return Task.CompletedTask;
    }

    public async Task VerifyAsync()
    {
        await DisposeAsync();
        if (_samples.Max(sample => sample[0]) is > NodeMebibytes and var peak)
        {
            scene.Load.Report(Wrong.Growth, $"at most {NodeMebibytes} MiB", $"{peak}");
        }

        foreach (var (kind, name) in Names.Index().Where(_ => CanShowGrowth))
        {
            if (MediansOf(kind) is [_, var early, .., var last] && last > early * MostGrowth)
            {
                scene.Load.Report(Wrong.Growth, $"about {early} {name}", $"{last}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _sampling;
    }

    /// <returns>Null if the process has ended.</returns>
    private static long[]? Read(int process)
    {
        try
        {
            var status = File.ReadAllLines($"/proc/{process}/status").Select(line => line.Split()).ToList();
            long Field(string name) =>
                status.Find(words => words[0] == name)?[1..].FirstOrDefault(word => word != "") is { } number
                    ? long.Parse(number, CultureInfo.InvariantCulture)
                    : 0;
            return
            [
                Field("VmRSS:") >> 10,
                Directory.GetFileSystemEntries($"/proc/{process}/fd").Length,
                Field("Threads:"),
            ];
        }
        catch (IOException)
        {
            return null;
        }
    }

    private long[] MediansOf(int kind) =>
        [
            .. _samples
                .Chunk((_samples.Count / Parts) + 1)
                .Select(part => part.Select(sample => sample[kind]).Order().ElementAt(part.Length / 2)),
        ];

    private async Task SampleAsync()
    {
        do
        {
            var processes = ClusterUnderTest.Ids.Select(id => scene.Cluster[id].ProcessId).ToList();
            _processes.UnionWith(processes);
            var nodes = processes.Select(Read).OfType<long[]>().ToList();
            if (nodes.Count > 0)
            {
                _samples.Add([.. Names.Select((_, kind) => nodes.Max(node => node[kind]))]);
            }
        } while (await _timer.WaitForNextTickAsync());
    }
}
