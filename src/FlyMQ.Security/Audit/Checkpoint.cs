using System.Globalization;

namespace FlyMQ.Security.Audit;

/// <summary>The signed lines of the trail.</summary>
internal static class Checkpoint
{
    /// <summary>The text that a checkpoint signs: the node, the time, and the number and hash of a line. That hash covers all earlier lines.</summary>
    /// <param name="nodeId">The node whose trail it is.</param>
    /// <param name="time">The timestamp of the checkpoint's line.</param>
    /// <param name="before">The line before the checkpoint.</param>
    public static string SignedText(int nodeId, string time, ChainHead before) =>
        string.Create(CultureInfo.InvariantCulture, $"flymq audit checkpoint {nodeId} {time} {before.Seq} {before.Hash}");
}
