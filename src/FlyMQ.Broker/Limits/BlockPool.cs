using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// The memory that connections receive into and send from: blocks of 64 KiB. Kestrel's own of 4 KiB cost a large request most of its rate, for every
/// receive is limited to one block. While connections are short of memory they get small ones all the same: a client can hold a block with a single byte.
/// </summary>
public sealed class BlockPool(ConnectionMemory memory) : MemoryPool<byte>
{
    public const int BlockBytes = 64 * 1024;

    public const int SmallBytes = 8 * 1024;

    private const int MinKept = 256, MaxKept = 2048;

    // Under load blocks come and go all the time, and each one that is not kept may be garbage until the next full collection. So the pool keeps as many as may be in use, up to 128 + 32 MiB.
    private readonly long _keptLarge = Math.Clamp(2 * (memory.Requests.Limit / BlockBytes), MinKept, MaxKept);
    private readonly long _keptSmall = Math.Clamp(memory.Limit / 2 / SmallBytes, MinKept, 2 * MaxKept);

    private readonly ConcurrentQueue<Block> _free = new(), _freeSmall = new();

    public override int MaxBufferSize => BlockBytes;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, BlockBytes);
        var (free, bytes) = minBufferSize is > 0 and <= SmallBytes && memory.IsShort ? (_freeSmall, SmallBytes) : (_free, BlockBytes);
        memory.AddBlock(bytes);
        return free.TryDequeue(out var block) ? block : new Block(this, bytes);
    }

    /// <summary>Forgets the blocks that are kept.</summary>
    public void Trim()
    {
        _free.Clear();
        _freeSmall.Clear();
    }

    protected override void Dispose(bool disposing)
    {
    }

    private void Return(Block block)
    {
        memory.AddBlock(-block.Memory.Length);
        var (free, kept) = block.Memory.Length == SmallBytes ? (_freeSmall, _keptSmall) : (_free, _keptLarge);
        if (free.Count < kept)
        {
            free.Enqueue(block);
        }
        else
        {
            // Ordinary produces leave nothing else behind, so nobody else asks for a collection.
            memory.Requests.Leftovers.Look();
        }
    }

    private sealed class Block(BlockPool pool, int bytes) : IMemoryOwner<byte>
    {
        // Not pinned, because the collector cannot compact pinned objects. One survivor of a peak would keep 32 MiB. On Linux, a socket pins a block only during a system call.
        private readonly byte[] _bytes = GC.AllocateUninitializedArray<byte>(bytes);

        public Memory<byte> Memory => _bytes;

        public void Dispose() => pool.Return(this);
    }
}

internal sealed class BlockPoolFactory(BlockPool pool) : IMemoryPoolFactory<byte>
{
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => pool;
}
