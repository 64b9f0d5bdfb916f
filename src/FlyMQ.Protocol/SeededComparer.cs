using System.Runtime.InteropServices;

namespace FlyMQ.Protocol;

/// <summary>
/// Compares numbers and ids that clients choose. The hashes of .NET for them are known, so a client could choose a hundred thousand values with the same one, and a dictionary of them would take
/// minutes. These hashes have a secret seed of the process.
/// </summary>
/// <typeparam name="T">A type of an even size without references and padding, whose values are equal when their bytes are.</typeparam>
public sealed class SeededComparer<T> : IEqualityComparer<T>
    where T : unmanaged, IEquatable<T>
{
    public static readonly SeededComparer<T> Instance = new();

    private SeededComparer()
    {
    }

    public bool Equals(T x, T y) => x.Equals(y);

    // Strings have the keyed hash of .NET, Marvin. System.HashCode is xxHash32, in which chosen values of more than four bytes collide whatever the seed is.
    public int GetHashCode(T obj) => string.GetHashCode(MemoryMarshal.Cast<T, char>(new ReadOnlySpan<T>(in obj)));
}
