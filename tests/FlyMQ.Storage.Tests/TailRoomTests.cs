using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Tests;

public sealed class TailRoomTests
{
    private const int Mebi = 1 << 20;

    [Theory]
    [InlineData(1, 17, 33)]
    [InlineData(192, 25, 41)]
    [InlineData(10_000, 33, 49)]
    public void The_settler_is_woken_before_producers_are_slowed_and_that_before_they_wait(int logs, int wokenAtMebi, int slowedAtMebi)
    {
        var chunks = new ChunkPool(Mebi, kept: 0);
        var room = new TailRoom(chunks, 64 * Mebi);
        room.NoteUnsettled(logs);
        var rented = new List<Chunk>();

        Assert.Equal((wokenAtMebi, slowedAtMebi, 65), (RentUntil(() => room.IsFilling), RentUntil(() => room.IsBehind), RentUntil(() => room.IsTaken)));
        rented.ForEach(chunk => chunk.Release());

        int RentUntil(Func<bool> condition)
        {
            while (!condition() && rented.Count < 100)
            {
                rented.Add(chunks.Rent(1));
            }

            return rented.Count;
        }
    }
}
