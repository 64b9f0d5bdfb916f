namespace FlyMQ.Verification.Transactions;

/// <summary>One transaction of the load. Its number is in each of its records, and is the offset that it commits.</summary>
/// <param name="Number">A writer's later transactions have higher numbers.</param>
/// <param name="Writer">The number of its transactional id.</param>
/// <param name="Records">How many records it has in each partition.</param>
internal sealed record Transaction(int Number, int Writer, IReadOnlyList<int> Records)
{
    public string ValueOf(int partition, int index) => $"{Number} {partition} {index}";

    public override string ToString() => $"transaction {Number} of writer {Writer}";
}
