using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests;

/// <summary>Which catalogs are older than a trash of 24 hours, when clocks are wrong.</summary>
public sealed class HistoryTests
{
    [Theory]
    [InlineData("100 110 120 140", 140, "100 110")]
    [InlineData("100 110 120 140", 20_000, "100 110")]
    [InlineData("100 110 120 20000", 140, "100 110")]
    [InlineData("100 20000 110 120 140", 140, "100 110")]
    [InlineData("100 120 5 140", 140, "100")]
    [InlineData("120 140", 140, "")]
    public void Only_those_expire_that_the_store_and_the_node_both_take_for_old(
        string stamps,
        long node,
        string expired
    )
    {
        List<ListedCatalog> catalogs =
        [
            .. stamps.Split(' ').Select(long.Parse).Select(at => new ListedCatalog(default, 0, at)),
        ];

        Assert.Equal(expired, string.Join(' ', History.Expired(catalogs, node, 24).Select(each => each.WrittenAtMs)));
    }
}
