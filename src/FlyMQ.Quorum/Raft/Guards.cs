namespace FlyMQ.Quorum.Raft;

/// <summary>
/// The rules without which the engine loses commands or lets nodes differ (docs/internals/metadata.md). Tests turn
/// them off one at a time, to see each test fail.
/// </summary>
[Flags]
internal enum Guards
{
    None = 0,
    Term = 1,
    Duplicate = 2,
    Flush = 4,
    Wiped = 8,
    Read = 16,
    Behind = 32,
    Send = 64,
    Old = 128,
    All = Term | Duplicate | Flush | Wiped | Read | Behind | Send | Old,
}
