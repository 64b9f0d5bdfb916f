using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>The runs as a table in Markdown: medians, with their ranges where there are several rounds, and ratios. Empty columns are left out.</summary>
internal static class Table
{
    public static void Write(TextWriter output, Plan plan, IReadOnlyCollection<Run> runs)
    {
        var figures = Figures.All.Where(figure => runs.Any(run => figure.Of(run.Figures) is not null)).ToList();
        output.WriteLine($"| | |{string.Concat(figures.Select(f => $" {f.Title} |"))}{string.Concat(plan.Against.Select(name => $" ÷ {name} |"))}");
        output.WriteLine($"|---|---|{string.Concat(figures.Select(_ => "---|"))}{string.Concat(plan.Against.Select(_ => "---|"))}");
        foreach (var cell in plan.Cells)
        {
            var title = cell.Title;
            List<Run> Of(string broker) => [.. runs.Where(r => r.Cell == cell.Name && r.Broker == broker)];
            foreach (var broker in plan.Brokers)
            {
                var own = Of(broker.Name);
                if (own.Count == 0)
                {
                    continue;
                }

                var columns = figures.Select(figure => Column(figure, [.. own.Select(r => figure.Of(r.Figures)).OfType<double>()]));
                var ratios = plan.Against.Select(other => plan.Against.Contains(broker.Name) ? "" : Ratios(own, Of(other)));
                output.WriteLine($"| {title} | {(cell.IsOfBroker ? broker.Name : "")} | {string.Join(" | ", columns.Concat(ratios))} |");
                title = "";
            }
        }
    }

    private static string Column(Figure figure, List<double> values)
    {
        if (values.Count == 0)
        {
            return "";
        }

        string Text(double value) => value.ToString(figure.Format, CultureInfo.InvariantCulture);
        var median = Text(Median(values));
        return values.Count == 1 ? median : $"{median} ({Text(values.Min())} to {Text(values.Max())})";
    }

    /// <summary>The median of the rounds' ratios: the two runs of a round are neighbours, so what changes slowly on the machine is in both.</summary>
    private static string Ratios(List<Run> own, List<Run> against) => string.Join(", ",
        from figure in Figures.All
        where figure.HasRatio
        let ratios = (from one in own
                      join other in against on one.Round equals other.Round
                      let ratio = figure.Of(one.Figures) / figure.Of(other.Figures)
                      where ratio is not null
                      select ratio.Value).ToList()
        where ratios.Count > 0
        select string.Create(CultureInfo.InvariantCulture, $"{figure.Title.Split(' ')[0]} {Median(ratios):0.00}"));

    public static double Median(List<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }
}
