namespace FlyMQ.Load.Compare;

/// <summary>A column of the table.</summary>
/// <param name="HasRatio">False for a figure that describes the circumstances of a run and not the broker.</param>
internal sealed record Figure(string Title, string Format, Func<Figures, double?> Of, bool HasRatio = true);
