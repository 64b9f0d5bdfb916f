namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>The bucket forgets nothing for the time of the trash: no catalog that held then, and no object that it names.</summary>
internal sealed class HistoryChecks(SimulatedCluster cluster, SimulatedBucket bucket)
{
    // In the order in which each was the newest.
    private readonly List<(string Key, HashSet<string> Needed)> _catalogs = [];

    /// <summary>The catalogs that the last sweep had to leave.</summary>
    public IEnumerable<string> Kept =>
        _catalogs is [.., var last] ? Since(bucket.WrittenAtMs[last.Key] - TrashMs).Select(each => each.Key) : [];

    private long TrashMs => cluster.Settings.Tiering!.TrashMs;

    public void OnCatalog(string key, HashSet<string> needed)
    {
        _catalogs.RemoveAll(each => !bucket.Objects.ContainsKey(each.Key));
        _catalogs.Add((key, needed));
    }

    public void OnDeleted(string key)
    {
        // A topic that has left the trash is gone from all catalogs.
        if (cluster.Quorum.Image.Tiers is { GivenUp.IsEmpty: true } && !cluster.Quorum.HasGoneBack)
        {
            var needing = Since(cluster.World.NowMs - TrashMs).FirstOrDefault(each => each.Needed.Contains(key));
            Assert.True(needing.Key is null, $"Forgotten: the catalog {needing.Key} needs {key}.");
        }
    }

    private IEnumerable<(string Key, HashSet<string> Needed)> Since(long atMs) =>
        _catalogs.Skip(_catalogs.FindLastIndex(each => bucket.WrittenAtMs[each.Key] <= atMs));
}
