using Spectre.Console;
using Spectre.Console.Rendering;

namespace FlyMQ.Cli.Output;

/// <summary>A report in colour. Spectre takes segments as they are, and looks for no markup in them.</summary>
/// <param name="isLive">A live report is cut at the screen's edge, because a wrapped line could not be drawn over.</param>
internal sealed class ReportView(Report report, bool isLive) : Renderable
{
    protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth)
    {
        foreach (var line in report.Lines)
        {
            var segments = line.Select(part => new Segment(part.Text, StyleOf(part.Tone)));
            foreach (var segment in isLive ? Cut(segments, maxWidth) : segments)
            {
                yield return segment;
            }

            yield return Segment.LineBreak;
        }
    }

    private static IEnumerable<Segment> Cut(IEnumerable<Segment> segments, int width)
    {
        foreach (var segment in segments)
        {
            if (width > 0 && Segment.Truncate(segment, width) is { } shown)
            {
                yield return shown;
            }

            width -= segment.CellCount();
        }
    }

    private static Style StyleOf(Tone tone) =>
        tone switch
        {
            Tone.Heading => new Style(decoration: Decoration.Bold),
            Tone.Good => new Style(Color.Green),
            Tone.Warning => new Style(Color.Olive),
            Tone.Bad => new Style(Color.Red),
            _ => Style.Plain,
        };
}
