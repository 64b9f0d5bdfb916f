namespace FlyMQ.Verification.Model;

/// <summary>The objects that all parts of the model share.</summary>
/// <param name="Findings">Collects violations.</param>
/// <param name="Tally">Counts the work done.</param>
internal sealed record LoadContext(Findings Findings, Tally Tally);
