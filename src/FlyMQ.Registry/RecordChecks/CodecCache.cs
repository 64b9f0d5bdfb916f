using FlyMQ.Base.Text;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Json;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Registry.RecordChecks;

/// <summary>
/// The codecs that a node has used last. It parses one schema at a time, on the caller's thread, which is never one of
/// the sockets. Safe to call from any thread.
/// </summary>
/// <param name="maxBytes">The bound on all that was allocated for the codecs that are kept.</param>
public sealed class CodecCache(MemoryGuard guard, long maxBytes)
{
    private const int BytesOfStep = 32;

    private readonly Lock _gate = new(),
        _parsing = new();
    private readonly Dictionary<Guid, LinkedListNode<Entry>> _byFingerprint = [];

    // The one that was used last comes first.
    private readonly LinkedList<Entry> _entries = [];
    private long _bytes;

    // Those that are too large to be kept, for as long as somebody uses them. Guarded by the lock of parsing.
    private readonly Dictionary<Guid, WeakReference<ValueCodec>> _oversized = [];

    /// <param name="id">That of a schema in the image.</param>
    /// <param name="steps">The work of parsing it; 0 if it was kept.</param>
    /// <exception cref="NoMemoryException">The node has no memory to parse it now.</exception>
    /// <exception cref="ValueException">The stored text cannot be parsed.</exception>
    public ValueCodec Of(SchemaImage image, int id, out long steps)
    {
        var schema = image.Schemas[id];
        steps = 0;
        if (Find(schema.Fingerprint) is { } kept)
        {
            return kept;
        }

        lock (_parsing)
        {
            if (Find(schema.Fingerprint) is { } parsedMeanwhile)
            {
                return parsedMeanwhile;
            }

            if (_oversized.TryGetValue(schema.Fingerprint, out var weak) && weak.TryGetTarget(out var used))
            {
                return used;
            }

            var entry = Parse(image, schema);
            steps = entry.Bytes / BytesOfStep;
            Keep(entry);
            return entry.Codec;
        }
    }

    /// <summary>Why a check of payloads would refuse values that fit a schema; null if it would not. It parses, so it runs as <see cref="SchemaWork"/>.</summary>
    public static string? ObstacleToChecking(SchemaImage image, StoredSchema schema) =>
        ValueCodec.Of(SchemaWork.Parse(image, schema), PatternOf) is JsonCodec { UnknownPattern: { } pattern }
            ? $"The broker cannot match the pattern {SchemaException.Quote(pattern)}, so a topic that checks payloads refuses each record that meets it."
            : null;

    /// <summary>Null for one that cannot be matched. A value that meets it is refused, and the reason names it.</summary>
    private static ValuePattern? PatternOf(string text) =>
        TextPattern.ForSchema(text) is { } pattern
            ? new(pattern.Steps, value => pattern.IsFoundIn(value, checkTime: static () => { }))
            : null;

    private Entry Parse(SchemaImage image, StoredSchema schema)
    {
        try
        {
            using var claim = guard.TryClaim(SchemaWork.BytesFor(SchemaWork.TextBytesOf(image, schema)) / 2)
                ?? throw new NoMemoryException("The broker has no memory to parse a schema now.");
            var before = GC.GetAllocatedBytesForCurrentThread();
            var codec = ValueCodec.Of(SchemaWork.Parse(image, schema), PatternOf);
            return new Entry(schema.Fingerprint, codec, GC.GetAllocatedBytesForCurrentThread() - before);
        }
        catch (SchemaException error)
        {
            throw new ValueException($"at /: the schema cannot be read ({error.Message.TrimEnd('.')})");
        }
    }

    private ValueCodec? Find(Guid fingerprint)
    {
        lock (_gate)
        {
            if (!_byFingerprint.TryGetValue(fingerprint, out var node))
            {
                return null;
            }

            _entries.Remove(node);
            _entries.AddFirst(node);
            return node.Value.Codec;
        }
    }

    private void Keep(Entry entry)
    {
        if (entry.Bytes > maxBytes)
        {
            foreach (var (collected, _) in _oversized.Where(one => !one.Value.TryGetTarget(out _)))
            {
                _oversized.Remove(collected);
            }

            _oversized[entry.Fingerprint] = new(entry.Codec);
            return;
        }

        lock (_gate)
        {
            _byFingerprint[entry.Fingerprint] = _entries.AddFirst(entry);
            for (_bytes += entry.Bytes; _bytes > maxBytes; _entries.RemoveLast())
            {
                _bytes -= _entries.Last!.Value.Bytes;
                _byFingerprint.Remove(_entries.Last.Value.Fingerprint);
            }
        }
    }

    private sealed record Entry(Guid Fingerprint, ValueCodec Codec, long Bytes);
}
