namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>
/// What a share group had stored of a range of offsets at one moment, for a mirror. A job may move between pages, but
/// not between ranges. So ranges of different moments fit together.
/// </summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class ShareJobsValue
{
    /// <summary>A <see cref="ShareHeadValue"/>. Its next offset is −1 if the group has no position.</summary>
    public byte[] Head { get; set; } = [];

    /// <summary>Where the next range begins. The last has <see cref="long.MaxValue"/>, and the page of gone jobs.</summary>
    public long Until { get; set; }

    public List<Page> Pages { get; set; } = [];

    public sealed partial class Page
    {
        /// <summary>A <see cref="SharePageValue"/>.</summary>
        public byte[] Value { get; set; } = [];
    }
}
