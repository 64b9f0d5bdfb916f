using FlyMQ.Base.Buffers;
using FlyMQ.Base.Files;

namespace FlyMQ.Load.Compare;

/// <summary>The disk without a broker: one thread appends pieces of 1 MiB to a file, each flushed, as the journal writes them. Its pauses are the disk's own.</summary>
internal sealed class DiskCell(string name, string title, bool quick) : Cell(name, title, quick)
{
    private const int PieceBytes = 1 << 20;

    public override bool IsOfBroker => false;

    public override Figures Measure(Contestant contestant)
    {
        var path = Path.Combine(contestant.Work, "disk");
        using var memory = new HugePage();
        try
        {
            Random.Shared.NextBytes(memory.Span);
            using var file = OsFiles.Instance.Open(path, FileOpenMode.CreateNew, FileAccessHint.DirectDataSync);
            return FlushedRounds.Measure(contestant, PieceBytes, round => file.Write(memory.Span[..PieceBytes], round * PieceBytes));
        }
        finally
        {
            File.Delete(path);
        }
    }
}
