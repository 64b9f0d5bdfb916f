namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>
/// A part of what a share group has not accepted. A hot page has the unfinished records among 256 offsets. A cold page
/// has the dead jobs among 4,096 offsets, and those that are not due. One page has the dead jobs whose records are gone.
/// </summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class SharePageValue
{
    public const int ColdOffsets = 4096;

    /// <summary>The <see cref="Number"/> of the page that has <see cref="Gone"/>.</summary>
    public const long GoneNumber = -1;

    private ColdFigures? _figures;

    /// <summary>A hot page's first offset, divided by 256. Cold pages count down from −2.</summary>
    public long Number { get; set; }

    /// <summary>The <see cref="ShareHeadValue.StateEpoch"/> that the page belongs to.</summary>
    public long StateEpoch { get; set; }

    /// <summary>Those of a hot page, in the order of their offsets.</summary>
    public List<Run> Runs { get; set; } = [];

    /// <summary>The packed runs of a cold page.</summary>
    [Tag(0)]
    public byte[] Cold { get; set; } = [];

    /// <summary>The group's <c>share.delay.max.ms</c> under which the due times of a cold page were found.</summary>
    [Tag(1)]
    public long MaxDelayMs { get; set; }

    [Tag(2)]
    public List<GoneRange> Gone { get; set; } = [];

    /// <summary>The <see cref="Number"/> of the cold page for an offset.</summary>
    public static long ColdNumberOf(long offset) => GoneNumber - 1 - (offset / ColdOffsets);

    public static SharePageValue OfCold(long number, long stateEpoch, long maxDelayMs, List<ColdRun> runs) =>
        new()
        {
            Number = number,
            StateEpoch = stateEpoch,
            MaxDelayMs = maxDelayMs,
            Cold = ColdRuns.Pack(runs),
            _figures = new ColdFigures(runs),
        };

    /// <summary>A store deletes such a page.</summary>
    public bool IsEmpty() => Runs.Count == 0 && Cold.Length == 0 && Gone.Count == 0;

    /// <summary>For a cold page that nobody changes any more. Safe to call from any thread.</summary>
    public ColdFigures Figures() => _figures ??= new ColdFigures(ColdRuns.Unpack(Cold));

    /// <summary>Dead jobs whose records the log does not have any more.</summary>
    public sealed partial class GoneRange
    {
        public long FirstOffset { get; set; }

        public long LastOffset { get; set; }

        /// <summary>May be less than the offsets, of which the others were finished or had no job.</summary>
        public long Count { get; set; }

        /// <inheritdoc cref="Run.Death"/>
        public sbyte Death { get; set; }

        /// <summary>When the last of them died, in ms since 1970.</summary>
        public long DiedMs { get; set; }
    }

    /// <summary>Consecutive records of which the same is known.</summary>
    public sealed partial class Run
    {
        public long FirstOffset { get; set; }

        public short Count { get; set; }

        /// <summary>
        /// 0 for records that are to be delivered. The others wait for their dead letters, and this is the number of
        /// the reason why they were given up.
        /// </summary>
        public sbyte Death { get; set; }

        /// <summary>The deliveries that have ended.</summary>
        public sbyte Deliveries { get; set; }

        /// <summary>An operator has asked for another try, so the records do not expire.</summary>
        public bool IsRedriven { get; set; }

        /// <summary>The time before which they are not delivered, in ms since 1970.</summary>
        public long DueMs { get; set; }

        /// <summary>The records count only if <see cref="ShareHeadValue.Redrives"/> has reached this number.</summary>
        [Tag(0)]
        public int Redrive { get; set; }
    }
}
