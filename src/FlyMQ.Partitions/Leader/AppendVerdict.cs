using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>The decision of <see cref="AppendRules"/> on a batch. Dispose it: a rewritten batch lies in pooled memory.</summary>
public readonly struct AppendVerdict : IDisposable
{
    private readonly ReadOnlySequence<byte> _sent;
    private readonly PooledBuffer? _rewritten;

    private AppendVerdict(ErrorCode error, string? message, IReadOnlyList<RecordError>? recordErrors)
    {
        Error = error;
        Message = message;
        RecordErrors = recordErrors;
    }

    private AppendVerdict(in RecordBatchHeader header, in ReadOnlySequence<byte> sent, PooledBuffer? rewritten)
    {
        Header = header;
        _sent = sent;
        _rewritten = rewritten;
    }

    public ErrorCode Error { get; }

    public string? Message { get; }

    public IReadOnlyList<RecordError>? RecordErrors { get; }

    /// <inheritdoc cref="AppendOutcome.ExcessBytes"/>
    public long ExcessBytes { get; init; }

    /// <summary>True if a record of an accepted batch has a header.</summary>
    public bool HasHeaders { get; init; }

    /// <summary>True for the refusal of a valid batch that the broker may accept under another load, or with other schemas. So the log may have that batch already.</summary>
    public bool DependsOnLoad { get; init; }

    /// <summary>The header of <see cref="Batch"/>, or that of the refused batch if the refusal <see cref="DependsOnLoad"/>.</summary>
    public RecordBatchHeader Header { get; init; }

    /// <summary>The bytes to store: the client's own records, unless they had to be compressed anew.</summary>
    public ReadOnlySequence<byte> Batch => _rewritten is null ? _sent : new ReadOnlySequence<byte>(_rewritten.WrittenMemory);

    public static AppendVerdict Accept(in RecordBatchHeader header, in ReadOnlySequence<byte> sent) => new(header, sent, null);

    public static AppendVerdict Accept(in RecordBatchHeader header, PooledBuffer rewritten) => new(header, default, rewritten);

    public static AppendVerdict Refuse(ErrorCode error, string message, IReadOnlyList<RecordError>? recordErrors = null) => new(error, message, recordErrors);

    public static AppendVerdict Refuse(RecordBatchFault fault) => new(fault.ToErrorCode(), fault.Describe(), null);

    /// <summary>The batch has more excess bytes than it may have now.</summary>
    public static AppendVerdict PutOff()
        => new(ErrorCode.RequestTimedOut, "The request's records take so much work that the broker reads the rest of them when they are sent again.", null);

    public void Dispose() => _rewritten?.Dispose();
}
