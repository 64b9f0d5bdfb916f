using System.Globalization;
using System.Xml.Linq;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>The medians as bars in SVG. The bars of one cell and figure share a scale that begins at 0.</summary>
internal static class Chart
{
    private const int Margin = 12,
        LabelWidth = 320,
        PanelWidth = 160,
        BarWidth = 105,
        RowHeight = 17;

    private static readonly XNamespace Svg = "http://www.w3.org/2000/svg";
    private static readonly Figure[] Panels =
    [
        new("MB/s (more is better)", "F0", f => f.MegabytesPerSecond),
        new("p99 latency, ms", "F1", f => f.P99Ms),
        new("CPU seconds per GB", "F1", f => f.CpuSecondsPerGigabyte),
        new("MiB per node", "F0", f => f.ResidentMiB),
    ];

    public static XElement Of(Plan plan, IReadOnlyCollection<Run> runs)
    {
        var y = Margin;
        List<XElement> shapes =
        [
            Text(Margin, y, "Three nodes, three replicas, acks=all"),
            .. Panels.Select((panel, i) => Text(LeftOf(i), Margin, panel.Title)),
        ];
        y += RowHeight + Margin;
        foreach (var cell in plan.Cells.Where(cell => cell.IsOfBroker && runs.Any(run => run.Cell == cell.Name)))
        {
            var byBroker = runs.Where(run => run.Cell == cell.Name).ToLookup(run => run.Broker);
            shapes.Add(Text(Margin, y, cell.Title));
            foreach (var broker in plan.Brokers.Where(broker => byBroker.Contains(broker.Name)))
            {
                shapes.Add(Text(LabelWidth - 75, y, broker.Name));
                shapes.AddRange(Bars(broker, byBroker, y));
                y += RowHeight;
            }

            y += Margin;
        }

        var width = LeftOf(Panels.Length);
        var chart = Element("svg", ("viewBox", $"0 0 {width} {y}"), ("font-family", "sans-serif"), ("font-size", 12));
        chart.Add(Element("rect", ("width", width), ("height", y), ("fill", "white")), shapes);
        return chart;
    }

    private static IEnumerable<XElement> Bars(BrokerKind broker, ILookup<string, Run> byBroker, int y)
    {
        foreach (var (i, panel) in Panels.Index())
        {
            if (Median(panel, byBroker[broker.Name]) is > 0 and var value)
            {
                var width = (int)Math.Ceiling(BarWidth * value / byBroker.Max(runs => Median(panel, runs)));
                var fill = broker.IsFlyMQ ? "#0969da" : "#8c959f";
                yield return Element(
                    "rect",
                    ("x", LeftOf(i)),
                    ("y", y),
                    ("width", width),
                    ("height", RowHeight - 3),
                    ("fill", fill)
                );
                yield return Text(LeftOf(i) + width + 4, y, value.ToString(panel.Format, CultureInfo.InvariantCulture));
            }
        }
    }

    private static int LeftOf(int panel) => LabelWidth + (panel * PanelWidth);

    private static double Median(Figure figure, IEnumerable<Run> runs) =>
        Table.Median([.. runs.Select(run => figure.Of(run.Figures) ?? 0)]);

    private static XElement Text(int x, int top, string text) =>
        new(Svg + "text", new XAttribute("x", x), new XAttribute("y", top + 11), text);

    private static XElement Element(string name, params (string Name, object Value)[] attributes) =>
        new(Svg + name, attributes.Select(attribute => new XAttribute(attribute.Name, attribute.Value)));
}
