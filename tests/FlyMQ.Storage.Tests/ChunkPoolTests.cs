using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Tests;

public sealed class ChunkPoolTests
{
    private const int ChunkBytes = 64 << 10;

    // The C library would keep such chunks in the arena of the thread that took them. Other threads would take new memory, and a broker under load grew to three times its tails.
    [Fact]
    public void A_freed_chunk_leaves_the_process_even_between_chunks_that_are_in_use()
    {
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 0);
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
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 0);
        var chunk = pool.Rent(bytes);

        chunk.GetSpan().Fill(7);

        Assert.Equal(0, AddressOf(chunk) % ChunkPool.PageSize);
        Assert.True(chunk.Size >= bytes);
        Assert.True(ProcessHas([7, 7], AddressOf(chunk) + chunk.Size - 2));
        chunk.Release();
        Assert.Equal(0, pool.BytesOut);
    }

    // A broker whose clients changed between small and large batches grew to five times its tails.
    [Theory]
    [InlineData(1, 4 * ChunkBytes)]
    [InlineData(4 * ChunkBytes, 1)]
    [InlineData(2 * ChunkBytes, 4 * ChunkBytes)]
    public void New_chunks_replace_kept_ones_of_another_size(int before, int after)
    {
        const int bytes = 16 * ChunkBytes;
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: bytes);
        var mark = Guid.NewGuid().ToByteArray();
        var old = RentAll(before);
        old.ForEach(chunk => mark.CopyTo(chunk.Span(ChunkBytes / 2, mark.Length)));
        var addresses = old.ConvertAll(chunk => AddressOf(chunk) + (ChunkBytes / 2));
        old.ForEach(chunk => chunk.Release());
        Assert.All(addresses, address => Assert.True(ProcessHas(mark, address)));

        var chunks = RentAll(after);

        Assert.All(addresses, address => Assert.False(ProcessHas(mark, address)));
        chunks.ForEach(chunk => chunk.Release());
        pool.Trim();

        List<Chunk> RentAll(int size) => [.. Enumerable.Range(0, bytes / Math.Max(size, ChunkBytes)).Select(_ => pool.Rent(size))];
    }

    [Fact]
    public void A_large_chunk_serves_the_next_batch_of_about_its_size()
    {
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 16 * ChunkBytes);
        var (large, ordinary) = (pool.Rent((2 * ChunkBytes) + 1), pool.Rent(1));
        large.Release();
        ordinary.Release();

        Assert.Same(large, pool.Rent((2 * ChunkBytes) + 5000));
        Assert.Same(ordinary, pool.Rent(ChunkBytes));

        large.Release();
        ordinary.Release();
        Assert.Equal(0, pool.BytesOut);
        pool.Trim();
    }

    [Fact]
    public void Only_chunks_that_nobody_has_needed_between_two_looks_are_freed()
    {
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 16 * ChunkBytes);
        var (unused, used) = (pool.Rent(2 * ChunkBytes), pool.Rent(1));
        unused.Release();
        used.Release();
        pool.TrimUnused();
        pool.Rent(1).Release();

        pool.TrimUnused();

        List<Chunk> next = [pool.Rent(1), pool.Rent(2 * ChunkBytes)];
        Assert.Same(used, next[0]);
        Assert.NotSame(unused, next[1]);
        next.ForEach(chunk => chunk.Release());
        pool.Trim();
    }

    [Fact]
    public void A_large_chunk_that_the_system_refuses_is_not_counted()
    {
        const int bytes = 37 * ChunkBytes;
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 0);

        RefusedSystemCalls.MapFails(bytes, () => Assert.Throws<InsufficientMemoryException>(() => pool.Rent(bytes)));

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
