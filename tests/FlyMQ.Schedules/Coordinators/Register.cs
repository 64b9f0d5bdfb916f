using System.Globalization;
using System.Text;
using FlyMQ.Coordination;

namespace FlyMQ.Schedules.Coordinators;

/// <summary>The record of a register's value.</summary>
internal sealed record Register(string Name, long Value) : CoordinatorRecord
{
    /// <summary>A register whose records fit no format.</summary>
    public const string TooLong = "too long";

    /// <summary>A register whose records are appended, and then the shard fails.</summary>
    public const string Fatal = "fatal";

    public override long Bytes => Name.Length + sizeof(long);

    public override bool IsTombstone => false;

    public override (byte[] Key, byte[]? Value) Encode()
        => Name == TooLong ? throw new ArgumentException("planted") : (Encoding.UTF8.GetBytes(Name), Encoding.UTF8.GetBytes(Value.ToString(CultureInfo.InvariantCulture)));

    public static Register Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
        => new(Encoding.UTF8.GetString(key.Span), long.Parse(value.Span, CultureInfo.InvariantCulture));
}
