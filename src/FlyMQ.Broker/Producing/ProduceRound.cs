using System.Buffers;
using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Leader;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using PartitionProduceResponse = FlyMQ.Protocol.Messages.Data.ProduceResponse.PartitionProduceResponse;

namespace FlyMQ.Broker.Producing;

/// <summary>One produce: appends its batches in the order of the request, waits until they are as safe as <c>acks</c> asks, and makes the answer.</summary>
internal sealed partial class ProduceRound(ProduceServices services, ProduceRequest request, RequestContext context)
{
    private const short TopicIdsSince = 13, ZstdSince = 7, BatchesSince = 3;

    /// <summary>
    /// The minimum wait for the flush, even if the request's timeout is shorter. That timeout is meant for followers. A client that gets
    /// REQUEST_TIMED_OUT sends its records again, although they are written. So the wait is longer than clients keep a silent connection by default.
    /// </summary>
    private const int MinFlushWaitMs = 120_000;

    /// <summary>
    /// At most so many refused batches of a request are answered with a reason. The others get only the error code, because reasons take more bytes than the smallest batches. After as many invalid
    /// records, a batch names only its first.
    /// </summary>
    private const int MaxReasons = 1000;

    /// <summary>The same limit while memory is low. Nothing counts the reasons of a request before it starts, and thousands of requests may wait with theirs.</summary>
    private const int MaxReasonsInLowMemory = 2;

    /// <summary>A request may decompress so many bytes beyond ordinary data (<see cref="AppendOutcome.ExcessBytes"/>) before it has to wait for a place among the <see cref="HeavyWork"/>. A client's batch of zeros stays about within it.</summary>
    private const long ExcessWithoutPlace = 1 << 20;

    /// <summary>The same for a request that holds up others, by its turn or its room. It cannot wait for a place, so it gets more.</summary>
    private const long ExcessInTurn = 32 << 20;

    /// <summary>
    /// The excess bytes that a request may have in all. Later batches are compressed at their codec's default level, and may have as many excess bytes again. Only then are they answered with
    /// REQUEST_TIMED_OUT. Most clients send those again, but kafkajs sends the whole request again.
    /// </summary>
    private const long MaxExcess = 1 << 30;

    /// <summary>How often a batch may find the tails full again before it is appended all the same. Nobody waits for room any more when the logs are being closed.</summary>
    private const int MaxWaits = 1000;

    /// <summary>A batch is copied for its codec, and into the tail.</summary>
    private const int CopiesOfBatch = 2;

    /// <summary>In a cluster, a request waits so many times <see cref="OpenWait"/> in all for partitions that may be about to open.</summary>
    private const int MaxOpenWaits = 50;

    private static readonly TimeSpan OpenWait = TimeSpan.FromMilliseconds(10);

    /// <summary>How long a request may keep a thread. Then it is the turn of others.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(2);

    /// <summary>How long a request that holds up others may keep a codec's thread. They would have to wait with it for each further turn.</summary>
    private static readonly TimeSpan UrgentTurn = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a request that cannot give up its turn or its room may work with codecs. Its client sends the other batches again.</summary>
    private static readonly TimeSpan MaxTimeInTurn = TimeSpan.FromSeconds(1);

    /// <summary>How long a request trusts that the disk had room. A slow request could otherwise use up the reserve of inodes, which the limit on bursts does not count.</summary>
    private static readonly TimeSpan TrustInRoom = TimeSpan.FromMilliseconds(500);

    /// <summary>A client that closes right after sending expects its records to be stored. One that closes during so long a wait has given up on them.</summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(5);

    private readonly ProduceResponse _response = new() { Responses = new List<ProduceResponse.TopicProduceResponse>(request.TopicData.Count) };
    private readonly BatchTracing? _tracing = services.Tracing is { } tracing ? new BatchTracing(tracing, context) : null;
    private List<Wait>? _waits;
    private RoundChecks? _checks;
    // The check of the batch that is being appended; null if its topic asks for none.
    private ISchemaCheck? _check;
    private KeptPlace? _place;
    private MemoryGuard.Claim? _claim;
    private long _unclaimedBytes;
    private long _unreplicatedBytes;
    private long _replicatedBytes;
    // The reason why a batch has found no memory. The request's later batches are appended only if they need not wait for memory.
    private string? _lackOfMemory;
    private TimeSpan _timeInCodecs;
    private long? _urgentTurnBegan;
    private bool _hadInvalidRecords;
    private long _excessBytes;
    private long _sparedExcessBytes;
    // True if the last append had more excess bytes than allowed, needed much memory for its codec, or took too long. Nothing was appended, so it can be tried again.
    private bool _wasPutOff;
    private (bool WasFull, long At)? _disk;
    private int _opensWaited;
    private int _refused;
    private int _recordErrors;
    private long _errorMessageBytes;
    // Set when the client's later requests have to be dropped (AppendOutcome.IsUnremembered). The client sends them again, in their order.
    private string? _closeReason;

    /// <summary>Cancelled when nobody needs the records any more. A producer with acks=0 sends its last ones and goes, and they are written all the same, unless its connection is given up.</summary>
    public static CancellationToken CancellationOf(ProduceRequest request, RequestContext context) => request.Acks == 0 ? context.Client.GivenUp : context.Aborted;

    /// <summary>Appends all batches. Those that wait for the disk are not waited for here.</summary>
    public async ValueTask AppendAllAsync()
    {
        if (context.Room is { WasWaitedFor: true } || services.Time.GetElapsedTime(context.Times.ArrivedAt, context.Times.StartedAt) > LongWait)
        {
            // The client may have gone while the request waited, and written newer records since.
            CancellationOf(request, context).ThrowIfCancellationRequested();
        }

        if (request.TransactionalId is { } transactionalId)
        {
            await VerifyTransactionAsync(transactionalId).ConfigureAwait(false);
        }

        var turnBegan = services.Time.GetTimestamp();
        try
        {
            foreach (var topic in request.TopicData)
            {
                var answer = new ProduceResponse.TopicProduceResponse
                {
                    Name = topic.Name, TopicId = topic.TopicId, PartitionResponses = new List<PartitionProduceResponse>(topic.PartitionData.Count),
                };
                _response.Responses.Add(answer);
                foreach (var data in topic.PartitionData)
                {
                    answer.PartitionResponses.Add(await AppendAsync(topic, data).ConfigureAwait(false));
                    // A request with a place has a thread of its own.
                    if (_place?.TryKeep() != true && (HasFirstInvalidRecords(answer.PartitionResponses[^1]) || IsTurnOver(turnBegan)))
                    {
                        await YieldAsync(isDone: topic == request.TopicData[^1] && answer.PartitionResponses.Count == topic.PartitionData.Count).ConfigureAwait(false);
                        (turnBegan, _urgentTurnBegan) = (services.Time.GetTimestamp(), null);
                    }
                }
            }
        }
        finally
        {
            _claim?.Dispose();
            _place?.Dispose();
            (_checks, _check) = (null, null);
        }
    }

    /// <summary>Hands the produce over to the connection. Its answer completes when the records are as safe as the request asks.</summary>
    public StartedRequest ToStartedRequest() => new(AnswerAsync()) { ExtraBytes = _errorMessageBytes, CloseReason = _closeReason };

    /// <summary>Kafka's name of the first error; null when all batches were appended.</summary>
    public string? FirstError()
    {
        foreach (var topic in _response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode != ErrorCode.None)
                {
                    return partition.ErrorCode.KafkaName();
                }
            }
        }

        return null;
    }

    private bool IsTurnOver(long began) =>
        _urgentTurnBegan is { } urgent && services.Codecs.IsOnOwnThread ? services.Time.GetElapsedTime(urgent) > UrgentTurn : services.Time.GetElapsedTime(began) > Turn;

    // Invalid records cost far more than valid ones, because each gets a reason. So a request leaves the thread of the sockets after the first.
    private bool HasFirstInvalidRecords(PartitionProduceResponse answer)
    {
        var isFirst = !_hadInvalidRecords && answer.RecordErrors.Count > 0;
        _hadInvalidRecords |= isFirst;
        return isFirst;
    }

    /// <summary>
    /// Gives the thread to others. A small request with work left waits behind those of its own address, because one address can send thousands at once.
    /// A request does not wait there if other addresses may be waiting for its memory or its turn.
    /// </summary>
    private async ValueTask YieldAsync(bool isDone)
    {
        if (isDone || context.Bytes > BlockPool.BlockBytes || HoldsUpOthers())
        {
            await Task.Yield();
        }
        else
        {
            await services.Threads.YieldAsync(context.Client.Network);
        }
    }

    /// <summary>The handler's one look at the tails is enough for an ordinary request. A larger one asks for memory whenever it has appended as much again.</summary>
    private async ValueTask ClaimMemoryAsync(long batchBytes)
    {
        if ((_unclaimedBytes += batchBytes) > RequestTurns.OrdinaryProduceBytes)
        {
            _unclaimedBytes = 0;
            _place?.Dispose();
            _claim = _lackOfMemory is null
                ? await services.Guard.ClaimAsync(CopiesOfBatch * batchBytes, CancellationOf(request, context)).ConfigureAwait(false)
                : services.Guard.TryClaim(CopiesOfBatch * batchBytes) ?? throw new NoMemoryException(_lackOfMemory);
        }
    }

    private async ValueTask<PartitionProduceResponse> AppendAsync(ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data)
    {
        var batch = data.Records ?? ReadOnlySequence<byte>.Empty;
        _tracing?.Begin(topic.Name, data.Index, batch);
        var (error, message) = Find(topic, data.Index, out var partition);
        while (partition is null && MayOpenSoon(topic, data.Index, error))
        {
            if (_opensWaited++ >= MaxOpenWaits || HoldsUpOthers())
            {
                NoteOrderOfMissing(batch);
                break;
            }

            await Task.Delay(OpenWait, services.Time, CancellationOf(request, context)).ConfigureAwait(false);
            (error, message) = Find(topic, data.Index, out partition);
        }

        PartitionProduceResponse answer;
        try
        {
            await ClaimMemoryAsync(partition is null ? 0 : batch.Length).ConfigureAwait(false);
            _check = partition?.Rules.Schemas is { } asked && services.SchemaChecks is { } newCheck ? (_checks ??= new(newCheck, services.Barrier)).For(partition.Topic, asked) : null;
            answer = partition is null ? Failed(data.Index, error, message) : RefusalOfCoordinator(partition, batch) ?? TryAppendPlain(partition, batch) ?? await AppendWithCodecAsync(partition, batch).ConfigureAwait(false);
            if (_check is { IsInDoubt: true } && answer.ErrorCode == ErrorCode.RequestTimedOut && await TryCatchUpAsync(_check).ConfigureAwait(false))
            {
                answer = TryAppendPlain(partition!, batch) ?? await AppendWithCodecAsync(partition!, batch).ConfigureAwait(false);
            }
        }
        catch (NoMemoryException e)
        {
            // The connection stays open. Otherwise the client would repeat the batches that are appended already.
            answer = PutOff(partition!, batch, _lackOfMemory = e.Message);
        }

        _claim?.Dispose();
        if (answer.ErrorCode != ErrorCode.None)
        {
            if (_check is not null && _refused == 0 && answer.RecordErrors is [{ BatchIndexErrorMessage: { } reason }, ..])
            {
                services.Events.RecordRefused(partition!.Topic, context.Client.Remote, context.ClientId, reason);
            }

            LimitReasons(answer);
        }

        _tracing?.Trace?.Error = answer.ErrorCode;
        return answer;
    }

    /// <summary>Waits until this node knows the schemas that another one has just registered. The connection's next request waits too, so batches keep their order.</summary>
    private ValueTask<bool> TryCatchUpAsync(ISchemaCheck check)
    {
        _place?.Dispose();
        // Gives up the request's turn and room if it can, so that other clients do not wait with it.
        _ = HoldsUpOthers();
        return _checks!.TryCatchUpAsync(check, CancellationOf(request, context));
    }

    /// <returns>Null when the batch needs a codec, or its records are decoded. The topic may get one between the look at its rules and the append.</returns>
    private PartitionProduceResponse? TryAppendPlain(Partition partition, in ReadOnlySequence<byte> batch)
    {
        if (partition.Rules.Compression is not null || RecordBatchValidator.IsCompressed(batch) || _check is { OpensRecords: true })
        {
            return null;
        }

        var answer = Append(partition, batch, ExcessWithoutPlace);
        return _wasPutOff && partition.Rules.Compression is not null ? null : answer;
    }

    private async ValueTask<PartitionProduceResponse> AppendWithCodecAsync(Partition partition, ReadOnlySequence<byte> batch)
    {
        if (HasHeldUpOthersTooLong())
        {
            return PutOff(partition, batch);
        }

        if (_place?.TryKeep() == true && MayAppend(attempt: 1) && MayHaveMoreExcess)
        {
            return AppendInPlace(partition, batch);
        }

        _place?.Dispose();
        PartitionProduceResponse? answer;
        for (var attempt = 1; (answer = await TryAppendWithCodecAsync(partition, batch, attempt).ConfigureAwait(false)) is null; attempt++)
        {
            await services.Logs.WaitForRoomAsync(CancellationOf(request, context)).ConfigureAwait(false);
        }

        // A request that holds up others waits for no place: those behind it would wait too, with all their bytes. Its client sends the refused batches again.
        if (!_wasPutOff || !MayHaveMoreExcess || _lackOfMemory is not null || HoldsUpOthers())
        {
            return answer;
        }

        _place = new KeptPlace(await WaitForPlaceAndRoomAsync(partition, batch.Length).ConfigureAwait(false), services.Time);
        await context.Client.Threads.Heavy.EnterAsync();
        return AppendInPlace(partition, batch);
    }

    /// <summary>Refuses a batch with an error after which its client sends it again.</summary>
    private PartitionProduceResponse PutOff(Partition partition, in ReadOnlySequence<byte> batch, string? reason = null)
    {
        var putOff = partition.PutOff(batch, context.Client.Network, context.Client.ConnectionId);
        NoteOrder(partition, putOff);
        return Failed(partition.Id.Partition, putOff.Error, reason ?? putOff.Message);
    }

    private bool MayHaveMoreExcess => _sparedExcessBytes < MaxExcess && _closeReason is null;

    private PartitionProduceResponse AppendInPlace(Partition partition, in ReadOnlySequence<byte> batch) => Append(partition, batch, long.MaxValue, sparesWork: _excessBytes >= MaxExcess);

    /// <returns>Null when the tails are full at the batch's turn. The topic's codec may make 64 times as many bytes of it, so one look for the whole request is not enough.</returns>
    private ValueTask<PartitionProduceResponse?> TryAppendWithCodecAsync(Partition partition, ReadOnlySequence<byte> batch, int attempt) => services.Codecs.RunAsync(
        // A batch whose records are decoded counts as large, because it may have to parse a schema.
        _check is { OpensRecords: true } ? long.MaxValue : batch.Length, (Round: this, partition, batch, attempt), static work => work.Round.NetworkToWaitIn(),
        static work => work.Round.MayAppend(work.attempt) ? work.Round.AppendWithoutPlace(work.partition, work.batch) : null,
        CancellationOf(request, context));

    // A request that can wait for no place gets a slow codec's default level instead of a refusal.
    private PartitionProduceResponse AppendWithoutPlace(Partition partition, in ReadOnlySequence<byte> batch)
    {
        var holdsUpOthers = HoldsUpOthers();
        var left = (holdsUpOthers ? ExcessInTurn : ExcessWithoutPlace) - _excessBytes - _sparedExcessBytes;
        var began = services.Time.GetTimestamp();
        _urgentTurnBegan ??= holdsUpOthers && services.Codecs.IsOnOwnThread ? began : null;
        var answer = Append(partition, batch, Math.Max(0, left), sparesWork: holdsUpOthers && partition.Rules.CompressionLevel is not null);
        _timeInCodecs += services.Time.GetElapsedTime(began);
        return answer;
    }

    /// <summary>Gives up the request's turn if it can. True if other requests still wait for it.</summary>
    private bool KeepsTurn() => !context.TryEndTurn();

    private bool HoldsUpOthers() => KeepsTurn() || context.Room?.TryStepAside() == false;

    // Only the request's own work counts. Other clients can make it wait, and must not get it refused that way.
    private bool HasHeldUpOthersTooLong() => _timeInCodecs > MaxTimeInTurn && (KeepsTurn() || (context.Room is { } room && !room.TryStepAside() && room.IsWanted()));

    private bool MayAppend(int attempt) => !services.Logs.TailsAreFull || services.Logs.LacksRoom || attempt == MaxWaits;

    // A request that holds up others waits in no line, because those behind it would wait too.
    private IPAddress? NetworkToWaitIn() => HoldsUpOthers() ? null : context.Client.Network;

    private void LimitReasons(PartitionProduceResponse answer)
    {
        var maxReasons = services.Guard.IsLow ? MaxReasonsInLowMemory : MaxReasons;
        if (++_refused > maxReasons)
        {
            (answer.ErrorMessage, answer.RecordErrors) = (null, []);
            return;
        }

        if (answer.RecordErrors.Count > 1 && (_recordErrors += answer.RecordErrors.Count) > maxReasons)
        {
            answer.RecordErrors = [answer.RecordErrors[0]];
        }

        _errorMessageBytes += BytesOf(answer.ErrorMessage) + answer.RecordErrors.Sum(static error => BytesOf(error.BatchIndexErrorMessage));

        static long BytesOf(string? reason) => 64 + (sizeof(char) * (reason?.Length ?? 0));
    }

    /// <summary>
    /// Waits until there is a place among the heavy work, and room in the tails for the batch. Nobody waits for room in a place, because searches need it. The batch is not refused instead:
    /// later batches of a new producer could be appended before it.
    /// </summary>
    private async ValueTask<HeavyWork.Place> WaitForPlaceAndRoomAsync(Partition partition, long batchBytes)
    {
        // The place comes with a claim of its own.
        _claim?.Dispose();
        var copiedBytes = CopiesOfBatch * Math.Max(batchBytes, partition.Rules.Compression is null ? 0 : services.Limits.RewrittenBytes);
        for (var attempt = 1; ; attempt++)
        {
            var place = await services.Heavy.WaitToDecompressAsync(context.Client.Network, copiedBytes, CancellationOf(request, context)).ConfigureAwait(false);
            if (MayAppend(attempt))
            {
                return place;
            }

            place.Dispose();
            await services.Logs.WaitForRoomAsync(CancellationOf(request, context)).ConfigureAwait(false);
        }
    }

    /// <summary>Finds the partition that the client may append to, or says why there is none.</summary>
    private (ErrorCode Error, string? Message) Find(ProduceRequest.TopicProduceData topic, int index, out Partition? partition)
    {
        partition = null;
        if (_isTransactionDenied)
        {
            return (ErrorCode.TransactionalIdAuthorizationFailed, null);
        }

        if (context.Version < BatchesSince)
        {
            return (ErrorCode.UnsupportedForMessageFormat, "Message formats v0 and v1 are not there yet.");
        }

        var error = services.Lookup.FindFor(context, AclOperation.Write, context.Version >= TopicIdsSince, topic.TopicId, topic.Name, index, out var found);
        if (found is not null && services.Lookup.Metadata.Image.TopicOrNull(found.Id.TopicId) is { IsInternal: true })
        {
            return (ErrorCode.InvalidTopicException, $"{found.Topic} is the broker's own.");
        }

        partition = found;
        return (error, null);
    }

    private PartitionProduceResponse Append(Partition partition, in ReadOnlySequence<byte> batch, long maxExcessBytes, bool sparesWork = false)
    {
        context.Topic ??= partition.Topic;
        var options = new AppendOptions(request.Acks, context.Version >= ZstdSince, MaxExcessBytes: maxExcessBytes, SparesWork: sparesWork)
        {
            Network = context.Client.Network,
            Connection = context.Client.ConnectionId,
            DiskWasFull = DiskWasFull(),
            Transaction = GuardOf(partition),
            Schemas = _check,
            ChecksDelays = services.ChecksDelays,
            MaxRewrittenBytes = services.Limits.RewrittenBytes,
            MaxOpenedBytes = services.Limits.OpenedBytes,
        };
        var outcome = partition.Append(batch, options, _tracing);
        NoteOrder(partition, outcome);
        _wasPutOff = outcome is { Error: ErrorCode.RequestTimedOut, IsOutOfSequence: false } && _check?.IsInDoubt != true;
        (sparesWork ? ref _sparedExcessBytes : ref _excessBytes) += outcome.ExcessBytes;
        _tracing?.Appended(partition, outcome);
        var answer = new PartitionProduceResponse
        {
            Index = partition.Id.Partition,
            ErrorCode = outcome.Error,
            ErrorMessage = outcome.Message,
            BaseOffset = outcome.BaseOffset.Value,
            LogAppendTimeMs = outcome.LogAppendTimeMs,
            LogStartOffset = outcome.LogStartOffset.Value,
            RecordErrors = outcome.RecordErrors is null
                ? []
                : [.. outcome.RecordErrors.Select(e => new ProduceResponse.BatchIndexAndErrorMessage { BatchIndex = e.Index, BatchIndexErrorMessage = e.Message })],
        };
        if (!outcome.IsStored)
        {
            return answer;
        }

        context.Latency.Add(partition.Traffic.ProduceLatency);
        // acks=1 waits for this node's flush. Until the journal has written a batch, a killed process would lose it (docs/decisions/0034).
        if (request.Acks != 0 && (partition.IsReplicated || partition.View.HighWatermark < outcome.Required))
        {
            var unreplicatedBytes = request.Acks == -1 && partition.IsReplicated ? batch.Length : 0;
            _unreplicatedBytes += unreplicatedBytes;
            (_waits ??= []).Add(new Wait(partition, outcome.Required, outcome.LeaderEpoch, answer, _tracing?.Trace, unreplicatedBytes));
        }

        return answer;
    }

    /// <summary>Gives all batches of a quick request the same answer. If a request is stored only in part, kafkajs repeats all of it under wrong sequences, and loses records.</summary>
    private bool DiskWasFull()
    {
        if (_disk is not var (wasFull, at) || (!wasFull && services.Time.GetElapsedTime(at) > TrustInRoom))
        {
            _disk = (services.Logs.IsFull, services.Time.GetTimestamp());
        }

        return _disk.Value.WasFull;
    }

    private void NoteOrder(Partition partition, in AppendOutcome outcome)
    {
        if (outcome.IsUnremembered)
        {
            _closeReason ??= $"Partition {partition.Id.Partition} of {partition.Topic} has no room for another idempotent producer. This client or others have begun too many; flymq_topic_producers_active shows in which topics.";
        }
    }

    // Another node may name this one as the leader before the partition is open here, or even in its image.
    private bool MayOpenSoon(ProduceRequest.TopicProduceData topic, int index, ErrorCode error)
    {
        var image = services.Lookup.Metadata.Image;
        if (image.Brokers.Count < 2 || !error.IsRetriable())
        {
            return false;
        }

        var known = context.Version >= TopicIdsSince ? image.TopicOrNull(topic.TopicId) : image.TopicOrNull(topic.Name);
        return known?.PartitionOrNull(index) is { } state ? state.Replicas.Contains(services.NodeId) : !image.Deleted.Contains(topic.TopicId);
    }

    // No partition can remember the refusal, so the producer's next batch could be appended first.
    private void NoteOrderOfMissing(in ReadOnlySequence<byte> batch)
    {
        if (RecordBatchValidator.ValidateLayout(batch, out var header) == RecordBatchFault.None && header.HasProducerId)
        {
            _closeReason ??= "An idempotent producer has written to a partition that this node does not have. It sends its batches again, in their order.";
        }
    }

    private static PartitionProduceResponse Failed(int index, ErrorCode error, string? message)
        => new() { Index = index, ErrorCode = error, ErrorMessage = message, BaseOffset = -1 };

    private ValueTask<IResponseMessage?> AnswerAsync() => _waits is null ? ValueTask.FromResult<IResponseMessage?>(_response)
        : _unreplicatedBytes == 0 ? AnswerAsync(_waits)
        : AnswerInWindowAsync(_waits, context.Client.Unreplicated ??= new ReplicationWindow());

    private async ValueTask<IResponseMessage?> AnswerInWindowAsync(List<Wait> waits, ReplicationWindow window)
    {
        window.Add(_unreplicatedBytes, services.Time.GetElapsedTime(0));
        try
        {
            return await AnswerAsync(waits).ConfigureAwait(false);
        }
        finally
        {
            window.Remove(_unreplicatedBytes, _replicatedBytes, services.Time.GetElapsedTime(0));
        }
    }

    private async ValueTask<IResponseMessage?> AnswerAsync(List<Wait> waits)
    {
        // All partitions share one timeout, for the client waits for their one answer.
        var began = services.Time.GetTimestamp();
        foreach (var (partition, required, epoch, answer, trace, bytes) in waits)
        {
            var waitsForFollowers = request.Acks == -1 && partition.IsReplicated;
            var timeoutMs = waitsForFollowers ? request.TimeoutMs : Math.Max(MinFlushWaitMs, request.TimeoutMs);
            var leftMs = (int)Math.Max(0, timeoutMs - services.Time.GetElapsedTime(began).TotalMilliseconds);
            var error = await (waitsForFollowers
                ? partition.WaitForAsync(required, epoch, leftMs, context.Aborted)
                : partition.WaitForFlushAsync(required, epoch, leftMs, context.Aborted)).ConfigureAwait(false);
            trace?.Waited();
            _replicatedBytes += error == ErrorCode.None ? bytes : 0;
            if (error != ErrorCode.None)
            {
                trace?.Error = error;
                (answer.ErrorCode, answer.ErrorMessage) = (error, null);
                answer.BaseOffset = -1;
                answer.LogAppendTimeMs = -1;
            }
        }

        context.Times.ReadyAt = services.Time.GetTimestamp();
        return _response;
    }

    private readonly record struct Wait(Partition Partition, Offset Required, LeaderEpoch Epoch, PartitionProduceResponse Answer, ProduceTrace? Trace, long UnreplicatedBytes);
}
