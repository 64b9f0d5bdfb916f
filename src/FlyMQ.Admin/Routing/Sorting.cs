using FlyMQ.Admin.Contracts;

namespace FlyMQ.Admin.Routing;

/// <summary>The orders of a list: by name, or by one of its figures.</summary>
/// <param name="byName">The value of <c>sort</c> for the order by name, which is the default.</param>
/// <param name="figures">An item whose figure is null comes last in both directions.</param>
internal sealed class Sorting<T>(string byName, params (string Name, Func<T, double?> Of)[] figures)
{
    public QueryParameter[] Parameters =>
        [
            new("sort", $"{byName}, or a figure: {string.Join(", ", figures.Select(f => f.Name))}."),
            new("order", "asc or desc. By default names ascend, and figures descend."),
        ];

    /// <summary>True if a page can be cut without the figures.</summary>
    public bool IsUsual(AdminCall call) => OrderOf(call) is (null, false);

    /// <inheritdoc cref="Paging.PageOf"/>
    public Page<T> PageOf(
        AdminCall call,
        IEnumerable<T> items,
        Func<T, string> nameOf,
        Func<T, string> keyOf,
        IReadOnlyList<int> missing
    )
    {
        var (figure, descends) = OrderOf(call);
        if (figure is null && !descends)
        {
            return call.PageOf(items, nameOf, keyOf, missing);
        }

        var sorted = figure is null
            ? items.OrderByDescending(keyOf, StringComparer.Ordinal)
            : items
                .OrderBy(item => figure(item) is null)
                .ThenBy(item => descends ? -figure(item) : figure(item))
                .ThenBy(keyOf, StringComparer.Ordinal);
        // Figures change between two pages, so a cursor into such an order is a rank.
        return call.PageOf(sorted.Index(), i => nameOf(i.Item), i => Paging.Key(i.Index), missing).Map(i => i.Item);
    }

    private (Func<T, double?>? Figure, bool Descends) OrderOf(AdminCall call)
    {
        var sort = call.Choice("sort", [byName, .. figures.Select(f => f.Name)]);
        var order = sort == byName ? call.Choice("order", "asc", "desc") : call.Choice("order", "desc", "asc");
        return (Array.Find(figures, f => f.Name == sort).Of, order == "desc");
    }
}
