namespace FlyMQ.Verification.Model;

/// <summary>The objects that all parts of the model share.</summary>
/// <param name="Findings">Collects violations.</param>
/// <param name="Tally">Counts the work done.</param>
/// <param name="IsCluster">Partitions have replicas, and their leaders change.</param>
internal sealed record LoadContext(Findings Findings, Tally Tally, bool IsCluster = false);
