using FlyMQ.Admin.Contracts;

namespace FlyMQ.Admin.Diagnosis;

/// <param name="Explains">The partitions whose lag needs no further cause.</param>
internal sealed record Cause(Finding Finding, IReadOnlyList<PartitionFacts> Explains);
