using System.Text;

namespace FlyMQ.Testing;

/// <summary>A record that was read from a topic.</summary>
public sealed class FlyMQRecord
{
    internal FlyMQRecord() { }

    /// <summary>The partition that holds it.</summary>
    public int Partition { get; internal init; }

    /// <summary>Its offset in the partition.</summary>
    public long Offset { get; internal init; }

    /// <summary>Milliseconds since 1970, or -1 if the producer gave none.</summary>
    public long TimestampMs { get; internal init; }

    /// <summary>The key, or null if it has none.</summary>
    public byte[]? Key { get; internal init; }

    /// <summary>The value, or null for a tombstone.</summary>
    public byte[]? Value { get; internal init; }

    /// <summary>The headers in their order. A name may occur more than once.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; internal init; } = [];

    /// <summary><see cref="Key"/> decoded as UTF-8.</summary>
    public string? KeyText => Key is null ? null : Encoding.UTF8.GetString(Key);

    /// <summary><see cref="Value"/> decoded as UTF-8.</summary>
    public string? ValueText => Value is null ? null : Encoding.UTF8.GetString(Value);

    /// <summary>The record's place, key and value, for the message of a failed assertion.</summary>
    public override string ToString() => $"{Partition}@{Offset} {KeyText ?? "null"}: {ValueText ?? "null"}";
}
