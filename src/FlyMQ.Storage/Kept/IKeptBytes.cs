using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Kept;

/// <summary>The kept batches of one segment.</summary>
internal interface IKeptBytes
{
    /// <summary>Fills the destination from a place on.</summary>
    /// <returns>False if the segment has to end here, which only a backup says.</returns>
    /// <exception cref="IOException"/>
    bool TryRead(Span<byte> destination, KeptPlace place);

    /// <summary>Opens a kept file for <see cref="IFile.SendTo"/>.</summary>
    /// <returns>Null if its bytes have to be copied. That also tells of any error.</returns>
    IFile? TryOpenToSend(long generation) => null;

    /// <summary>Says that these batches will probably be read soon.</summary>
    void ReadAhead(IEnumerable<PlaceEntry> entries) { }
}
