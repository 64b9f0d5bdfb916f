using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace FlyMQ.Storage.Compaction;

/// <summary>SipHash-2-4 with 128 bits of output. Whoever does not know the secret cannot find inputs that collide.</summary>
public readonly struct SipHash(ulong secretLow, ulong secretHigh)
{
    public (ulong Low, ulong High) Of(ReadOnlySpan<byte> bytes)
    {
        var (a, b) = (secretLow ^ 0x736f6d6570736575, secretHigh ^ 0x646f72616e646f6d ^ 0xee);
        var (c, d) = (secretLow ^ 0x6c7967656e657261, secretHigh ^ 0x7465646279746573);
        var last = (ulong)bytes.Length << 56;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            Absorb(BinaryPrimitives.ReadUInt64LittleEndian(bytes), ref a, ref b, ref c, ref d);
        }

        for (var i = 0; i < bytes.Length; i++)
        {
            last |= (ulong)bytes[i] << (8 * i);
        }

        Absorb(last, ref a, ref b, ref c, ref d);
        c ^= 0xee;
        Mix(rounds: 4, ref a, ref b, ref c, ref d);
        var low = a ^ b ^ c ^ d;
        b ^= 0xdd;
        Mix(rounds: 4, ref a, ref b, ref c, ref d);
        return (low, a ^ b ^ c ^ d);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Absorb(ulong word, ref ulong a, ref ulong b, ref ulong c, ref ulong d)
    {
        d ^= word;
        Mix(rounds: 2, ref a, ref b, ref c, ref d);
        a ^= word;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Mix(int rounds, ref ulong a, ref ulong b, ref ulong c, ref ulong d)
    {
        for (var i = 0; i < rounds; i++)
        {
            a += b;
            c += d;
            b = BitOperations.RotateLeft(b, 13) ^ a;
            d = BitOperations.RotateLeft(d, 16) ^ c;
            a = BitOperations.RotateLeft(a, 32) + d;
            c += b;
            b = BitOperations.RotateLeft(b, 17) ^ c;
            d = BitOperations.RotateLeft(d, 21) ^ a;
            c = BitOperations.RotateLeft(c, 32);
        }
    }
}
