using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>The part of Linux's <c>struct statx</c>, which is the same on all processors, that tells one file from another.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal readonly struct FileIdentity : IEquatable<FileIdentity>
{
    /// <summary>The number of names (hard links) that the file has.</summary>
    [FieldOffset(16)]
    public readonly uint Names;

    [FieldOffset(32)]
    private readonly ulong _inode;

    [FieldOffset(136)]
    private readonly ulong _device;

    /// <summary>The number of the file's file system.</summary>
    public ulong Device => _device;

    public static bool operator ==(FileIdentity left, FileIdentity right) => left.Equals(right);

    public static bool operator !=(FileIdentity left, FileIdentity right) => !left.Equals(right);

    /// <summary>True when both files are on the same file system.</summary>
    public bool IsBeside(FileIdentity? other) => other?._device == _device;

    public bool Equals(FileIdentity other) => (_inode, _device) == (other._inode, other._device);

    public override bool Equals(object? obj) => obj is FileIdentity other && Equals(other);

    public override int GetHashCode() => HashCode.Combine(_inode, _device);
}
