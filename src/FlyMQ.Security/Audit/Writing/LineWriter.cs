using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>Writes events as lines of the trail. <c>docs/audit-event.schema.json</c> describes them. One thread at a time.</summary>
internal sealed class LineWriter(int nodeId, CheckpointSigner signer) : IDisposable
{
    /// <summary>The most bytes of a line. Readers rely on it. <see cref="EventLines"/> divides events that would take more.</summary>
    public const int MaxBytes = 64 * 1024;

    // No line ends up in a web page as it is, so only what JSON itself requires is escaped.
    private readonly Utf8JsonWriter _json = new(Stream.Null, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true });

    private DateTimeOffset _last;

    /// <inheritdoc cref="AuditOptions.HasDistinctTimes"/>
    public bool HasDistinctTimes { get; init; }

    /// <summary>Appends the line that follows <paramref name="before"/>.</summary>
    /// <returns>The new line's place in the chain.</returns>
    public ChainHead Write(TrailEntry entry, ChainHead before, ArrayBufferWriter<byte> output)
    {
        var start = output.WrittenCount;
        entry = HasDistinctTimes ? entry with { Time = AfterLast(entry.Time) } : entry;
        var (happened, seq, time) = (entry.Event, before.Seq + 1, TimeText(entry.Time));
        _json.Reset(output);
        _json.WriteStartObject();
        _json.WriteString("id", IdOf(entry.Time, seq));
        _json.WriteString("timestamp", time);
        _json.WriteString("type", happened.Type.Name);
        WriteText("user", happened.Origin.User);
        WriteText("client_ip", happened.Origin.ClientIp);
        WriteText("resource", happened.Resource);
        WriteText("action", happened.Action);
        _json.WriteString("result", ResultText(happened.Result));
        _json.WriteStartObject("details");
        WriteDetails(happened);
        WriteRepeats(entry.Repeats);
        if (happened.Type == AuditType.TrailCheckpoint)
        {
            _json.WriteString("key", signer.KeyId);
            _json.WriteString("signature", signer.Sign(Checkpoint.SignedText(nodeId, time, before)));
        }

        _json.WriteEndObject();
        _json.WriteNumber("node_id", nodeId);
        _json.WriteNumber("seq", seq);
        _json.WriteString("prev", before.Hash);
        _json.Flush();

        // The object's end belongs to the seal, which covers all bytes before it.
        var hash = Convert.ToHexStringLower(SHA256.HashData(output.WrittenSpan[start..]));
        output.Write(Encoding.ASCII.GetBytes($",\"hash\":\"{hash}\"}}\n"));
        return new ChainHead(seq, hash);
    }

    public void Dispose() => _json.Dispose();

    internal static string TimeText(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);

    private static string ResultText(AuditResult result) => result switch
    {
        AuditResult.Success => "success",
        AuditResult.Failure => "failure",
        _ => "denied",
    };

    // A time that is more than a second earlier comes from a clock that was set back, and is written as it is.
    private DateTimeOffset AfterLast(DateTimeOffset time)
    {
        var next = _last.AddMicroseconds(1);
        return _last = time < next && next - time < TimeSpan.FromSeconds(1) ? next : time;
    }

    /// <summary>A UUID of version 7 (RFC 9562): milliseconds, microseconds, node, seq. Ids sort by time, and within a node those of one microsecond by seq.</summary>
    private Guid IdOf(DateTimeOffset time, long seq)
    {
        const ulong Version = 7UL << 12, Variant = 0b10UL << 62;
        Span<byte> id = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(id, ((ulong)time.ToUnixTimeMilliseconds() << 16) | Version | (uint)time.Microsecond);
        BinaryPrimitives.WriteUInt64BigEndian(id[8..], Variant | (((ulong)nodeId & 0xF_FFFF) << 42) | ((ulong)seq & 0x3FF_FFFF_FFFF));
        return new Guid(id, bigEndian: true);
    }

    private void WriteDetails(AuditEvent happened)
    {
        WriteTextIfAny("client_id", happened.Origin.ClientId);
        WriteTextIfAny("listener", happened.Origin.Listener);
        WriteTextIfAny("mechanism", happened.Mechanism);
        WriteTextIfAny("api", happened.Api);
        WriteTextIfAny("error", happened.Error);
        foreach (var (name, value) in happened.Notes)
        {
            WriteText(name, value);
        }

        if (happened.Changes.Count == 0)
        {
            return;
        }

        _json.WriteStartArray("changes");
        foreach (var change in happened.Changes)
        {
            _json.WriteStartObject();
            WriteText("key", change.Key);
            WriteText("old", change.Old);
            WriteText("new", change.New);
            if (change.Continues)
            {
                _json.WriteBoolean("continues", true);
            }

            _json.WriteEndObject();
        }

        _json.WriteEndArray();
        if (happened.Part is var (part, parts))
        {
            _json.WriteNumber("part", part);
            _json.WriteNumber("parts", parts);
        }
    }

    private void WriteRepeats(Repeats? repeats)
    {
        if (repeats is not null)
        {
            _json.WriteNumber("count", repeats.Count);
            _json.WriteString("first", TimeText(repeats.First));
            _json.WriteString("last", TimeText(repeats.Last));
        }
    }

    private void WriteTextIfAny(string name, string? text)
    {
        if (!string.IsNullOrEmpty(text))
        {
            WriteText(name, text);
        }
    }

    private void WriteText(string name, string? text) => _json.WriteString(name, ShortText.Of(text));
}
