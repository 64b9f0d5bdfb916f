using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Tests;

public sealed class ChunkPoolTests
{
    private const int ChunkBytes = 64 << 10;

    // The C library would keep such chunks in the arena of the thread that took them. Other threads would take new memory, and a broker under load grew to three times its tails.
    [Fact]
    public void A_freed_chunk_leaves_the_process_even_between_chunks_that_are_in_use()
    {
        var pool = new ChunkPool(ChunkBytes, kept: 0);
        var chunks = Enumerable.Range(0, 32).Select(_ => pool.Rent(1)).ToList();
        var mark = Guid.NewGuid().ToByteArray();
        chunks.ForEach(chunk => mark.CopyTo(chunk.Span(ChunkBytes / 2, mark.Length)));
        var addresses = chunks.ConvertAll(chunk => AddressOf(chunk) + (ChunkBytes / 2));

        chunks.Where((_, i) => i % 2 == 1).ToList().ForEach(chunk => chunk.Release());

        Assert.Equal(chunks.Select((_, i) => i % 2 == 0), addresses.Select(address => ProcessHas(mark, address)));
        chunks.Where((_, i) => i % 2 == 0).ToList().ForEach(chunk => chunk.Release());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(ChunkBytes + 1)]
    public void A_chunk_begins_at_a_page_and_can_be_filled_to_its_end(int bytes)
    {
        var pool = new ChunkPool(ChunkBytes, kept: 0);
        var chunk = pool.Rent(bytes);

        chunk.GetSpan().Fill(7);

        Assert.Equal(0, AddressOf(chunk) % ChunkPool.PageSize);
        Assert.True(chunk.Size >= bytes);
        Assert.True(ProcessHas([7, 7], AddressOf(chunk) + chunk.Size - 2));
        chunk.Release();
        Assert.Equal(0, pool.BytesOut);
    }

    private static unsafe long AddressOf(Chunk chunk) => (long)chunk.Pin().Pointer;

    private static bool ProcessHas(byte[] bytes, long address)
    {
        using var memory = File.OpenHandle("/proc/self/mem");
        var found = new byte[bytes.Length];
        try
        {
            return RandomAccess.Read(memory, found, address) == found.Length && found.SequenceEqual(bytes);
        }
        catch (IOException)
        {
            // Nothing is mapped there.
            return false;
        }
    }
}
