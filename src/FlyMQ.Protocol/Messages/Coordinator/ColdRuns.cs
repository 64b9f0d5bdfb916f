using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.InteropServices;
using FlyMQ.Records;

namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>Consecutive jobs in a cold page of which the same is known.</summary>
/// <param name="Death">The reason why they were given up; 0 for jobs that are to be delivered.</param>
/// <param name="TimeMs">When they died, or when they are due. A due time of 0 has come, or has to be read again.</param>
public readonly record struct ColdRun(
    long First,
    int Count,
    sbyte Death,
    sbyte Deliveries,
    bool IsRedriven,
    long TimeMs
)
{
    /// <summary>Of jobs that hold up their key; 0 for all others.</summary>
    public ulong KeyHash { get; init; }

    /// <summary>True if they wait for an earlier job of their key, whatever their due time is.</summary>
    public bool IsBlocked { get; init; }

    public long End => First + Count;

    public bool IsDead => Death != 0;

    /// <summary>True if the due time is that of a header, and so depends on the group's maximum.</summary>
    public bool IsDelayed => !IsDead && !IsRedriven && Deliveries == 0;

    /// <summary>The part from one offset up to another. It may have no job.</summary>
    public ColdRun Within(long from, long until) =>
        this with
        {
            First = Math.Max(First, from),
            Count = (int)Math.Max(0, Math.Min(End, until) - Math.Max(First, from)),
        };
}

/// <summary>
/// Packs the runs of a cold page. Each field is a column of varints, which deflate leaves about a bit a job. The hashes of
/// the runs that have a key come last.
/// </summary>
public static class ColdRuns
{
    private const int Columns = 4;

    /// <summary>The bits of the third column below the deliveries.</summary>
    private const int RedrivenBit = 0x01,
        DeathBits = 0x3E,
        KeyBit = 0x40,
        BlockedBit = 0x80;

    /// <summary>Adds a run after the others. It joins the last one if it can.</summary>
    public static void Append(List<ColdRun> runs, ColdRun run)
    {
        if (
            runs is [.., var last]
            && last.End == run.First
            && last with { First = run.First, Count = run.Count } == run
        )
        {
            runs[^1] = last with { Count = last.Count + run.Count };
        }
        else if (run.Count > 0)
        {
            runs.Add(run);
        }
    }

    /// <summary>Replaces single jobs.</summary>
    /// <param name="edits">In order, and each offset once. One with the count 0 removes its job.</param>
    public static List<ColdRun> Merge(List<ColdRun> runs, ReadOnlySpan<ColdRun> edits)
    {
        List<ColdRun> merged = [with(runs.Count + edits.Length)];
        foreach (var run in runs)
        {
            var from = run.First;
            for (; edits is [var edit, ..] && edit.First < run.End; edits = edits[1..])
            {
                Append(merged, run.Within(from, edit.First));
                Append(merged, edit);
                from = Math.Max(from, edit.First + 1);
            }

            Append(merged, run.Within(from, run.End));
        }

        foreach (var edit in edits)
        {
            Append(merged, edit);
        }

        return merged;
    }

    /// <param name="runs">In order.</param>
    public static byte[] Pack(List<ColdRun> runs)
    {
        if (runs.Count == 0)
        {
            return [];
        }

        using var plain = new PooledBuffer(sizeHint: 8 * runs.Count);
        for (var column = 0; column < Columns; column++)
        {
            var before = default(ColdRun);
            foreach (var run in runs)
            {
                var number = column switch
                {
                    0 => run.First - before.End,
                    1 => run.Count,
                    2 => BitsOf(run),
                    _ => run.TimeMs - before.TimeMs,
                };
                plain.Advance(Varint.Write(plain.GetSpan(Varint.MaxSize), number));
                before = run;
            }
        }

        foreach (var run in runs.Where(run => run.KeyHash != 0))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(plain.GetSpan(sizeof(ulong)), run.KeyHash);
            plain.Advance(sizeof(ulong));
        }

        using var packed = new PooledBuffer();
        packed.Advance(Varint.Write(packed.GetSpan(Varint.MaxSize), runs.Count));
        var space = packed.GetSpan((int)DeflateEncoder.GetMaxCompressedLength(plain.Length));
        packed.Advance(
            DeflateEncoder.TryCompress(plain.WrittenSpan, space, out var written) ? written : throw Damage()
        );
        return packed.WrittenSpan.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are not those of <see cref="Pack"/>.</exception>
    public static List<ColdRun> Unpack(ReadOnlySpan<byte> packed)
    {
        List<ColdRun> list = [];
        if (packed.IsEmpty)
        {
            return list;
        }

        var count = Read(ref packed) is > 0 and <= SharePageValue.ColdOffsets and var said ? (int)said : throw Damage();
        using var buffer = new PooledBuffer(sizeHint: ((Columns * Varint.MaxSize) + sizeof(ulong)) * count);
        ReadOnlySpan<byte> plain = DeflateDecoder.TryDecompress(packed, buffer.GetSpan(), out var written)
            ? buffer.GetSpan()[..written]
            : throw Damage();
        CollectionsMarshal.SetCount(list, count);
        var runs = CollectionsMarshal.AsSpan(list);
        foreach (ref var run in runs)
        {
            run = run with { First = Read(ref plain) };
        }

        var (end, timeMs) = (0L, 0L);
        foreach (ref var run in runs)
        {
            run = run with { First = end + run.First, Count = (int)Read(ref plain) };
            end = run.End;
        }

        foreach (ref var run in runs)
        {
            var bits = Read(ref plain);
            run = run with
            {
                Deliveries = (sbyte)(bits >> 8),
                Death = (sbyte)((bits & DeathBits) >> 1),
                IsRedriven = (bits & RedrivenBit) != 0,
                KeyHash = (ulong)(bits & KeyBit),
                IsBlocked = (bits & BlockedBit) != 0,
            };
        }

        foreach (ref var run in runs)
        {
            timeMs += Read(ref plain);
            run = run with { TimeMs = timeMs };
        }

        foreach (ref var run in runs)
        {
            if (run.KeyHash != 0)
            {
                run = run with
                {
                    KeyHash = BinaryPrimitives.TryReadUInt64LittleEndian(plain, out var hash) ? hash : throw Damage(),
                };
                plain = plain[sizeof(ulong)..];
            }
        }

        return list;
    }

    private static int BitsOf(ColdRun run) =>
        (run.Deliveries << 8)
        + (run.Death << 1)
        + (run.IsRedriven ? RedrivenBit : 0)
        + (run.KeyHash != 0 ? KeyBit : 0)
        + (run.IsBlocked ? BlockedBit : 0);

    private static long Read(ref ReadOnlySpan<byte> bytes)
    {
        bytes = Varint.TryRead(bytes, out var number, out var read) ? bytes[read..] : throw Damage();
        return number;
    }

    private static InvalidDataException Damage() => new("A cold page of a share group is damaged.");
}
