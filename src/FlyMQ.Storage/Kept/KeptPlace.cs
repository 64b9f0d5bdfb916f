namespace FlyMQ.Storage.Kept;

/// <summary>Where a batch begins in a kept file. The default stands for a batch that is not kept.</summary>
/// <param name="Generation">Names the file.</param>
public readonly record struct KeptPlace(long Generation, int Position)
{
    public bool IsKept => Generation != 0;
}
