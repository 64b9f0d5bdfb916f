namespace FlyMQ.Verification.Model;

/// <summary>One incarnation of a topic: from its creation to its deletion. The next one under the same name is another object.</summary>
internal sealed class TopicModel
{
    private readonly Lock _gate = new();
    private int _requestsByName;
    private bool _isClosing;
    private int _knownBy;

    public TopicModel(int number, string name, int incarnation, Guid id, TopicProfile profile, LoadContext context)
    {
        (Number, Name, Incarnation, Id, Profile) = (number, name, incarnation, id, profile);
        CreatedAt = Environment.TickCount64;
        Partitions = [.. Enumerable.Range(0, profile.Partitions).Select(p => new PartitionLedger(this, p, context))];
    }

    public int Number { get; }
    public string Name { get; }
    public int Incarnation { get; }
    public Guid Id { get; }
    public TopicProfile Profile { get; }
    public IReadOnlyList<PartitionLedger> Partitions { get; }
    public long CreatedAt { get; }

    /// <summary>True once the topic's deletion was requested. Answers about the topic mean nothing from then on.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Something is wrong in it, so it is kept as it is.</summary>
    public bool IsEvidence => Partitions.Any(p => p.HasFindings);

    /// <summary>Before a produce by name. A name may mean the next incarnation, so none may be under way when the topic is deleted.</summary>
    public bool TryEnterByName()
    {
        lock (_gate)
        {
            _requestsByName += _isClosing ? 0 : 1;
            return !_isClosing;
        }
    }

    public void LeaveByName()
    {
        lock (_gate)
        {
            _requestsByName--;
        }
    }

    /// <summary>Lets no more produces by name begin.</summary>
    /// <returns>True once none is under way.</returns>
    public bool Close()
    {
        lock (_gate)
        {
            _isClosing = true;
            return _requestsByName == 0;
        }
    }

    /// <summary>A node's metadata shows this incarnation.</summary>
    public void SeeAt(int node) => Interlocked.Or(ref _knownBy, 1 << node);

    /// <summary>False while the topic's name may still mean the previous incarnation to a node.</summary>
    public bool IsKnownBy(int node) => node == Route.NoNode || (Volatile.Read(ref _knownBy) & (1 << node)) != 0;

    public void Delete() => IsGone = true;
}
