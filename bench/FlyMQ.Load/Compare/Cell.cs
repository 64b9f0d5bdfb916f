namespace FlyMQ.Load.Compare;

/// <summary>Something that is measured of every broker: rows of the table, one for each broker.</summary>
/// <param name="name">What <c>--cells</c> looks for.</param>
/// <param name="quick">Whether <c>--quick</c> measures it.</param>
internal abstract class Cell(string name, string title, bool quick)
{
    public string Name => name;

    public string Title => title;

    public bool Quick => quick;

    /// <summary>False for what is measured of the machine, once in each round.</summary>
    public virtual bool IsOfBroker => true;

    /// <summary>Runs of a lower stage come first, so a time limit drops those of the highest.</summary>
    public virtual int StageOf(int round) => 0;

    public virtual bool Includes(BrokerKind broker, bool isLastRound) => true;

    /// <summary>Measures once. Throws if the broker fails or its records are not what the load has sent.</summary>
    public abstract Figures Measure(Contestant contestant);
}
