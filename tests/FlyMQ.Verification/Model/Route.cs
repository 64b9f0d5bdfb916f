namespace FlyMQ.Verification.Model;

/// <summary>The leader of a partition, as clients know it.</summary>
internal readonly record struct Route(int Node, int Epoch)
{
    /// <summary>No leader is known. A single node goes by this number, because nobody has to look for it.</summary>
    public const int NoNode = -1;

    public static readonly Route None = new(NoNode, -1);
}
