using System.Globalization;
using FlyMQ.Base.Buffers;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Tests;

public sealed class ChunkPoolTests
{
    private const int ChunkBytes = 64 << 10, Mebi = 1 << 20;

    // The C library would keep such chunks in the arena of the thread that took them. Other threads would take new memory, and a broker under load grew to three times its tails.
    [Fact]
    [Trait("needs", "linux")]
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
    [Trait("needs", "linux")]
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
    [Trait("needs", "linux")]
    public void A_large_chunk_that_the_system_refuses_is_not_counted()
    {
        const int bytes = 37 * ChunkBytes;
        var pool = new ChunkPool(ChunkBytes, maxKeptBytes: 0);

        RefusedSystemCalls.MapFails(bytes, () => Assert.Throws<InsufficientMemoryException>(() => pool.Rent(bytes)));

        Assert.Equal(0, pool.BytesOut);
    }

    [Theory, InlineData(true), InlineData(false)]
    [Trait("needs", "linux")]
    public void Only_a_busy_pool_asks_for_huge_pages_and_each_holds_two_chunks(bool usesHugePages)
    {
        var pool = new ChunkPool(new LogStoreOptions { DataDir = "" }.ChunkBytes, maxKeptBytes: 16 * Mebi) { UsesHugePages = usesHugePages };
        var (calm, first, second) = (MakeBusy(pool), pool.Rent(1), pool.Rent(1));

        Assert.All(calm, chunk => Assert.False(WantsHugePages(AddressOf(chunk))));
        Assert.All([first, second], chunk => Assert.Equal(usesHugePages, WantsHugePages(AddressOf(chunk))));
        if (usesHugePages)
        {
            Assert.Equal((0, Mebi), (AddressOf(first) % HugePage.Bytes, AddressOf(second) - AddressOf(first)));
        }

        Assert.Equal(ChunkPool.BusyBytes + (2 * Mebi), pool.BytesOut);
        ReleaseAll(pool, [.. calm, first, second]);
    }

    [Theory, InlineData(0), InlineData(1)]
    [Trait("needs", "linux")]
    public void Half_a_huge_page_leaves_the_process_and_the_other_half_keeps_its_bytes(int freed)
    {
        var pool = new ChunkPool(Mebi, maxKeptBytes: 16 * Mebi) { UsesHugePages = true };
        var calm = MakeBusy(pool);
        Chunk[] halves = [pool.Rent(1), pool.Rent(1)];
        var bytes = new byte[Mebi];
        Random.Shared.NextBytes(bytes);
        Array.ForEach(halves, half => bytes.CopyTo(half.GetSpan()));

        ReleaseAll(pool, [halves[freed]]);

        Assert.Equal([freed != 0, freed != 1], halves.Select(half => ProcessHas(bytes, AddressOf(half))));
        ReleaseAll(pool, [.. calm, halves[1 - freed]]);
    }

    [Fact]
    public async Task Threads_that_rent_and_free_halves_of_huge_pages_never_share_one()
    {
        var pool = new ChunkPool(Mebi, maxKeptBytes: 3 * Mebi) { UsesHugePages = true };
        var calm = MakeBusy(pool);

        await Task.WhenAll(Enumerable.Range(1, 4).Select(thread => Task.Run(() =>
        {
            for (var round = 0; round < 20; round++)
            {
                List<Chunk> chunks = [pool.Rent(1), pool.Rent(1), pool.Rent(1)];
                var marks = chunks.Select((chunk, i) => (Chunk: chunk, Mark: (byte)((thread * chunks.Count) + i))).ToList();
                marks.ForEach(m => m.Chunk.GetSpan().Fill(m.Mark));
                pool.TrimUnused();
                Assert.All(marks, m => Assert.False(m.Chunk.GetSpan().ContainsAnyExcept(m.Mark)));
                chunks.ForEach(chunk => chunk.Release());
            }
        })));

        ReleaseAll(pool, calm);
        Assert.Equal(0, pool.BytesOut);
    }

    private static List<Chunk> MakeBusy(ChunkPool pool) => [.. Enumerable.Range(0, ChunkPool.BusyBytes / Mebi).Select(_ => pool.Rent(1))];

    private static void ReleaseAll(ChunkPool pool, List<Chunk> chunks)
    {
        chunks.ForEach(chunk => chunk.Release());
        pool.Trim();
    }

    // The flag of the mapping. Whether Linux has a huge page to spare is not the pool's matter.
    private static bool WantsHugePages(long address)
    {
        Assert.SkipUnless(Directory.Exists("/sys/kernel/mm/transparent_hugepage"), "This system has no transparent huge pages.");
        return File.ReadLines("/proc/self/smaps")
            .SkipWhile(line => line.Split(' ')[0].Split('-') is not [_, var end] || long.Parse(end, NumberStyles.HexNumber, CultureInfo.InvariantCulture) <= address)
            .First(line => line.StartsWith("VmFlags:", StringComparison.Ordinal)).Split(' ').Contains("hg");
    }

    private static unsafe long AddressOf(Chunk chunk) => (long)chunk.Pin().Pointer;

    internal static bool ProcessHas(byte[] bytes, long address)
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
