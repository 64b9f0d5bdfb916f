namespace FlyMQ.Load.Compare;

/// <summary>What is measured, and how often.</summary>
/// <param name="Against">The brokers that the others are divided by, each in a column of its own.</param>
/// <param name="Seconds">The length of a run. A fifth of it comes before and does not count.</param>
/// <param name="Limit">No run begins that would probably end later than this, and none goes on for longer.</param>
/// <param name="ReadBack">Whether every topic is read after the run, and its bytes are counted.</param>
/// <param name="LeftOut">What a quick comparison does not measure; the text below the table says so.</param>
/// <param name="Json">The file that gets a line for each run.</param>
/// <param name="IsCold">True if no memory is touched before a run (<see cref="WarmMemory"/>).</param>
/// <param name="RetentionBytes">What each topic keeps, so that a long run fits a small disk. Null for everything.</param>
internal sealed record Plan(
    IReadOnlyList<BrokerKind> Brokers, IReadOnlyList<string> Against, IReadOnlyList<Cell> Cells, int Rounds, double Seconds, TimeSpan? Limit, bool ReadBack, IReadOnlyList<string> LeftOut,
    string Json, bool IsCold, long? RetentionBytes)
{
    /// <summary>True if the cells are those with three nodes of each broker.</summary>
    public bool IsCluster { get; init; }

    /// <summary>The cells whose load lasts a minute with its warm-up, so that no buffer hides the disk.</summary>
    public IReadOnlyList<Cell> MinuteCells { get; init; } = [];

    public Plan For(Cell cell) => MinuteCells.Contains(cell) ? this with { Seconds = IsCluster ? 45 : 50 } : this;
}
