namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>The records among 256 offsets that a share group has not finished.</summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class SharePageValue
{
    /// <summary>The page's first offset, divided by 256.</summary>
    public long Number { get; set; }

    /// <summary>The <see cref="ShareHeadValue.StateEpoch"/> that the page belongs to.</summary>
    public long StateEpoch { get; set; }

    /// <summary>In the order of their offsets.</summary>
    public List<Run> Runs { get; set; } = [];

    /// <summary>Consecutive records of which the same is known.</summary>
    public sealed partial class Run
    {
        public long FirstOffset { get; set; }

        public short Count { get; set; }

        /// <summary>
        /// 0 for records that are to be delivered. The others wait for their dead letters: they were rejected (1),
        /// have used up their deliveries (2), or have expired (3).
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
