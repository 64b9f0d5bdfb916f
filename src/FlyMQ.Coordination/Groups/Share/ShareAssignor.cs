namespace FlyMQ.Coordination.Groups.Share;

/// <summary>The leaders from which a member reads all partitions of its topics.</summary>
/// <param name="Own">Those whose partitions count on it.</param>
/// <param name="Helped">One more, whose own members do not keep up.</param>
/// <param name="IsNarrowed">True if some of its own leaders are withheld for now.</param>
public sealed record Seat(IReadOnlyList<int> Own, int? Helped = null, bool IsNarrowed = false)
{
    public static Seat None { get; } = new([]);

    public bool Reads(int leader) => Helped == leader || Own.Contains(leader);
}

/// <param name="Lot">Any number. It chooses among equal leaders, so that short-lived members do not all go to one.</param>
internal sealed record SeatedMember(IReadOnlyList<string> Topics, Seat Seat, uint Lot = 0);

/// <summary>A group's work in the partitions of one topic that have one leader.</summary>
/// <param name="Waiting">The records that are due, and that no member holds.</param>
/// <param name="Backlog">Those of them that have waited since the survey before.</param>
/// <param name="IsStalled">True if there is a backlog, and no record was finished for the duration of a lock.</param>
/// <param name="HasSuspects">True if a record there may have crashed several members.</param>
internal readonly record struct LeaderLoad(
    long Waiting,
    long Backlog,
    long Held = 0,
    bool IsStalled = false,
    bool HasSuspects = false
);

/// <summary>
/// Gives each member as few leaders as leave no partition without a member. Clients fetch from all their leaders at
/// once, so the locks of a member with several run out in its buffer. Members keep their leaders where that is as
/// good. Pure.
/// </summary>
internal sealed class ShareAssignor
{
    public const int NoLeader = -1;

    private readonly List<Source> _sources;
    private readonly List<Reader> _readers;

    private ShareAssignor(
        IEnumerable<SeatedMember> members,
        IReadOnlyDictionary<(string Topic, int Leader), LeaderLoad> loads
    )
    {
        _sources =
        [
            .. loads.OrderBy(one => one.Key.Leader).Select(one => new Source(one.Key.Topic, one.Key.Leader, one.Value)),
        ];
        var ofTopic = _sources.ToLookup(source => source.Topic, StringComparer.Ordinal);
        _readers = [.. members.Select(member => new Reader(member, member.Topics.SelectMany(topic => ofTopic[topic])))];
    }

    /// <param name="loads">One for each leader of each topic. Partitions without a leader have <see cref="NoLeader"/>.</param>
    /// <param name="isSettling">True while further members are expected. Then none gets a second leader with work.</param>
    /// <returns>The members' new seats, in their order.</returns>
    public static List<Seat> Assign(
        IEnumerable<SeatedMember> members,
        IReadOnlyDictionary<(string Topic, int Leader), LeaderLoad> loads,
        bool isSettling
    )
    {
        var assignor = new ShareAssignor(members, loads);
        assignor.Cover();
        assignor.Spread();
        assignor._readers.ForEach(reader => Narrow(reader, isSettling));
        assignor.Help();
        assignor.CoverLeaderless();
        return assignor._readers.ConvertAll(reader => new Seat(
            [.. reader.Own.Order()],
            reader.Helped,
            reader.IsNarrowed
        ));
    }

    private static void Narrow(Reader reader, bool isSettling)
    {
        // A leader sends a record alone for its last delivery, but knows nothing of the other leaders' records.
        var suspect = reader.Own.FindAll(leader => reader.Sources[leader].Any(source => source.Load.HasSuspects));
        var busy = reader.Own.FindAll(leader => reader.Sources[leader].Any(source => source.Load.Waiting > 0));
        List<int> withheld =
            suspect.Count > 0 ? [.. reader.Own.Except([reader.ChooseAmong(suspect)])]
            : isSettling && busy.Count > 0 ? [.. busy.Except([reader.ChooseAmong(busy), .. reader.Member.Seat.Own])]
            : [];
        withheld.ForEach(reader.Drop);
        reader.IsNarrowed = withheld.Count > 0;
    }

    /// <summary>Finds one member for each source. Topics with few subscribers choose first.</summary>
    private void Cover()
    {
        var sources = _sources.Where(source => source.Leader != NoLeader && source.Subscribers.Count > 0);
        foreach (var equals in sources.GroupBy(source => source.Subscribers.Count).OrderBy(some => some.Key))
        {
            foreach (var source in equals.Where(source => source.Readers == 0))
            {
                source
                    .Subscribers.Where(reader => reader.Own.Count == 0 && reader.Had(source.Leader))
                    .MinBy(reader => reader.Member.Seat.Own.Count)
                    ?.Take(source.Leader);
            }

            foreach (var source in equals.Where(source => source.Readers == 0))
            {
                source
                    .Subscribers.MinBy(reader =>
                        (reader.Own.Count, !reader.Had(source.Leader), reader.Member.Seat.Own.Count)
                    )!
                    .Take(source.Leader);
            }
        }
    }

    /// <summary>Gives each remaining member one leader: where records wait for members, and otherwise evenly.</summary>
    private void Spread()
    {
        List<Reader> spare = [.. _readers.Where(reader => reader.Own.Count == 0 && reader.Leaders.Count > 0)];
        foreach (var reader in spare.OrderBy(reader => !reader.Leaders.Exists(reader.Had)))
        {
            reader.Take(reader.Leaders.MinBy(leader => (!reader.Had(leader), reader.SupplyOf(leader))));
        }

        // Each move betters a source that is worse off than any that it worsens, so the moves end.
        for (var hasMoved = true; hasMoved; )
        {
            hasMoved = false;
            foreach (var reader in spare)
            {
                var before = reader.Own[0];
                reader.Drop(before);
                reader.Take(reader.Leaders.MinBy(leader => (reader.SupplyOf(leader), leader != before)));
                hasMoved |= reader.Own[0] != before;
            }
        }
    }

    /// <summary>
    /// Adds a leader with a backlog to members whose own have no records for them. A stalled one also gets members that
    /// have, because its own may hang.
    /// </summary>
    private void Help()
    {
        foreach (var reader in _readers.Where(r => !r.IsNarrowed).OrderBy(r => r.Member.Seat.Helped is null))
        {
            var own = reader.Own.SelectMany(leader => reader.Sources[leader], (_, source) => source.Load).ToList();
            if (own.Exists(load => load.HasSuspects))
            {
                continue;
            }

            var (isIdle, isStalled) = (own.TrueForAll(load => load.Waiting == 0), own.Exists(load => load.IsStalled));
            var wanting = reader
                .Leaders.Except(reader.Own)
                .SelectMany(leader => reader.Sources[leader])
                .Where(source =>
                    isIdle
                        ? source.Load.Backlog > 0
                        : source.Load is { IsStalled: true, HasSuspects: false } && !isStalled
                )
                .MinBy(source => (source.Leader != reader.Member.Seat.Helped, source.Readers + source.Helpers));
            if (wanting is not null)
            {
                reader.Help(wanting.Leader);
            }
        }
    }

    /// <summary>Partitions without a leader burden nobody, and their members fetch as soon as they have one.</summary>
    private void CoverLeaderless()
    {
        _readers
            .FindAll(reader => reader.Own.Count == 0 && reader.Sources.Contains(NoLeader))
            .ForEach(reader => reader.Take(NoLeader));
        foreach (var source in _sources.Where(source => source is { Leader: NoLeader, Readers: 0 }))
        {
            source.Subscribers.MinBy(reader => (!reader.Had(NoLeader), reader.Own.Count))?.Take(NoLeader);
        }
    }

    /// <summary>The partitions of one topic that have one leader.</summary>
    private sealed class Source(string topic, int leader, LeaderLoad load)
    {
        public string Topic => topic;

        public int Leader => leader;

        public LeaderLoad Load => load;

        public List<Reader> Subscribers { get; } = [];

        public int Readers { get; set; }

        public int Helpers { get; set; }

        public bool HasEnoughReaders => load.Backlog == 0 || Readers >= load.Backlog + load.Held;
    }

    private sealed class Reader
    {
        public Reader(SeatedMember member, IEnumerable<Source> sources)
        {
            Member = member;
            Sources = sources.ToLookup(source => source.Leader);
            Leaders = [.. Sources.Select(some => some.Key).Where(leader => leader != NoLeader).Order()];
            foreach (var source in Sources.SelectMany(some => some))
            {
                source.Subscribers.Add(this);
            }
        }

        public SeatedMember Member { get; }

        /// <summary>Those of its topics, by leader.</summary>
        public ILookup<int, Source> Sources { get; }

        /// <summary>All that it could read from.</summary>
        public List<int> Leaders { get; }

        public List<int> Own { get; } = [];

        public int? Helped { get; private set; }

        public bool IsNarrowed { get; set; }

        public bool Had(int leader) => Member.Seat.Own.Contains(leader);

        public int ChooseAmong(List<int> leaders) =>
            leaders.FirstOrDefault(Had, leaders[(int)(Member.Lot % leaders.Count)]);

        /// <summary>How well the worst source of a leader is served. The lowest needs a member most.</summary>
        public (bool IsEnough, int Readers) SupplyOf(int leader) =>
            Sources[leader].Min(source => (source.HasEnoughReaders, source.Readers));

        public void Take(int leader)
        {
            Own.Add(leader);
            foreach (var source in Sources[leader])
            {
                source.Readers++;
            }
        }

        public void Drop(int leader)
        {
            Own.Remove(leader);
            foreach (var source in Sources[leader])
            {
                source.Readers--;
            }
        }

        public void Help(int leader)
        {
            Helped = leader;
            foreach (var source in Sources[leader])
            {
                source.Helpers++;
            }
        }
    }
}
