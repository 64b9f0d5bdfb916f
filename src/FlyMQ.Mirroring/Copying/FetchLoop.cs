using System.Buffers;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Limits;
using FlyMQ.Client.Brokers;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;
using FlyMQ.Records;
using FlyMQ.Replication;

namespace FlyMQ.Mirroring.Copying;

/// <summary>Runs a <see cref="MirrorFetcher"/> on a connection of its own. It fetches the next answer while the last is flushed.</summary>
internal sealed class FetchLoop(MirrorFetcher fetcher, SourceLink link, ConnectionSettings settings, MirrorParts parts)
{
    /// <summary>A partition whose records take longer to be committed leaves the fetch until they are.</summary>
    private const int CommitWaitMs = 2000;

    private const int LongestThrottleMs = 30_000;

    /// <summary>An answer without records that comes sooner was not waited for, and the next would come at once too.</summary>
    private const int QuickMs = 20;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ThrottlePause = TimeSpan.FromMilliseconds(50);

    private readonly Signal _added = new(parts.Time);
    private readonly SchemaGate _schemas = new(link.Name, parts);
    private BrokerConnection? _connection;

    /// <summary>Ends when the fetcher has had nothing to do for a while, or the link ends. Never throws.</summary>
    public async Task RunAsync(CancellationToken ending)
    {
        fetcher.Added = _added.Set;
        try
        {
            do
            {
                await FetchAllAsync(ending).ConfigureAwait(false);
                await _added.WaitAsync(IdleTime, ending).ConfigureAwait(false);
            } while (!link.Led.TryRetire(fetcher));
        }
        catch (Exception) when (ending.IsCancellationRequested)
        {
            // The link ends.
        }
        finally
        {
            _connection?.Dispose();
        }
    }

    private static FetchResponse Decode(ReadOnlyMemory<byte> frame, short version, int partitions)
    {
        // Objects take far more memory than their bytes.
        var reader = new WireReader(new ReadOnlySequence<byte>(frame), maxElements: 1000 + (8L * partitions));
        try
        {
            ResponseHeader.Read(ref reader, FetchRequest.Api.ResponseHeaderVersion(version));
            return FetchResponse.Read(ref reader, version);
        }
        catch (MalformedMessageException e)
        {
            throw new IOException($"The source's answer is malformed. {e.Message}", e);
        }
    }

    /// <summary>Ends when no cursor is left.</summary>
    private async Task FetchAllAsync(CancellationToken ending)
    {
        try
        {
            while (fetcher.HasWork)
            {
                _connection ??= await ConnectAsync(ending).ConfigureAwait(false);
                if (fetcher.NextListing() is { } listing)
                {
                    fetcher.Apply(await _connection.AskAsync(listing, ending).ConfigureAwait(false));
                }

                await WaitForRoomAsync(ending).ConfigureAwait(false);
                if (link.Led.Throttle.Available() is > 0 and var allowedBytes)
                {
                    await FetchAsync(_connection, allowedBytes, ending).ConfigureAwait(false);
                }
                else
                {
                    await Task.Delay(ThrottlePause, parts.Time, ending).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (!ending.IsCancellationRequested)
        {
            var hadConnection = _connection is not null;
            _connection?.Dispose();
            _connection = null;
            fetcher.Fail(link.NoteFailure(e), isSlow: hadConnection);
        }
    }

    private async Task<BrokerConnection> ConnectAsync(CancellationToken ending)
    {
        var connection = await BrokerConnection.OpenAsync(fetcher.Address, settings, ending).ConfigureAwait(false);
        try
        {
            var request = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
            var refusal = link.Led.RefusalOf(await connection.AskAsync(request, ending).ConfigureAwait(false));
            return refusal is null
                ? connection
                : throw new RefusedException(Refusal.Unsupported, $"{fetcher.Address} is not read. {refusal}");
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private async ValueTask WaitForRoomAsync(CancellationToken ending)
    {
        // One time for all, because many partitions wait for the same follower.
        var began = parts.Time.GetTimestamp();
        while (fetcher.Backlog() is var (cursor, end))
        {
            var leftMs = CommitWaitMs - (int)parts.Time.GetElapsedTime(began).TotalMilliseconds;
            var copy = cursor.Copy;
            if (
                await copy.Partition.WaitForAsync(end, copy.Epoch, leftMs, ending).ConfigureAwait(false)
                != ErrorCode.None
            )
            {
                fetcher.GiveUpOn(cursor);
            }
        }

        await parts.Logs.WaitForRoomAsync(ending).ConfigureAwait(false);
    }

    private async Task FetchAsync(BrokerConnection connection, int allowedBytes, CancellationToken ending)
    {
        if (fetcher.NextFetch(connection.VersionOf(FetchRequest.Api), allowedBytes) is not var (request, version))
        {
            return;
        }

        var began = parts.Time.GetTimestamp();
        FetchResponse answer;
        long tookMs;
        int bytes;
        using (var memory = new AnswerMemory(parts, link.Name))
        {
            var frame = await connection
                .ReceiveAsync(request, version, memory.TakeAsync, request.MaxWaitMs, ending)
                .ConfigureAwait(false);
            tookMs = (long)parts.Time.GetElapsedTime(began).TotalMilliseconds;
            // Answers arrive on the threads that poll sockets.
            await parts.FileReaders.EnterAsync();
            if (memory.Size > frame.Length)
            {
                if (OversizedBatch.Find(frame, version, parts.Work.RewrittenBytes) is { } batch)
                {
                    fetcher.Refuse(batch, parts.Work.RewrittenBytes);
                }

                throw memory.TooLarge();
            }

            answer = Decode(frame, version, fetcher.Count);
            if (!_schemas.IsOpenFor(answer))
            {
                await _schemas.WaitAsync(answer, ending).ConfigureAwait(false);
                await parts.FileReaders.EnterAsync();
            }

            bytes = fetcher.Apply(answer, tookMs);
            link.Led.Throttle.Spend(bytes);
        }

        link.NoteSuccess(bytes);
        var pauseMs = Math.Max(Math.Min(answer.ThrottleTimeMs, LongestThrottleMs), bytes == 0 ? QuickMs - tookMs : 0);
        if (pauseMs > 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), parts.Time, ending).ConfigureAwait(false);
        }
    }

    /// <summary>The buffer of one answer, and its part of the budget.</summary>
    private sealed class AnswerMemory(MirrorParts parts, string mirror) : IDisposable
    {
        /// <summary>A larger size is taken for bytes of another protocol.</summary>
        private const int LargestAnswer = 1 << 30;

        private MemoryBudget.Share? _share;
        private PooledBuffer? _buffer;

        /// <summary>What the source has announced.</summary>
        public int Size { get; private set; }

        public IOException TooLarge() =>
            new(
                $"The answer has {Size} bytes, and a node with this much memory takes batches of up to {parts.Work.RewrittenBytes}."
            );

        /// <returns>For an answer that is too large, only memory for its beginning.</returns>
        public async ValueTask<Memory<byte>> TakeAsync(int size, CancellationToken cancellation)
        {
            // An answer has its first batch whole, however large that is.
            Size = size;
            if (size > parts.Work.RewrittenBytes + MirrorFetcher.MaxBytes)
            {
                size = size <= LargestAnswer ? MirrorFetcher.MaxBytes : throw TooLarge();
            }

            while (true)
            {
                var released = parts.Answers.NextRelease;
                if ((_share = parts.Answers.TryHold(size, mirror)) is not null)
                {
                    break;
                }

                await released.WaitAsync(cancellation).ConfigureAwait(false);
            }

            try
            {
                var claimed = size > 2 * MirrorFetcher.MaxBytes ? size : 0;
                using var claim = await parts.Guard.ClaimAsync(claimed, cancellation).ConfigureAwait(false);
                _buffer = new PooledBuffer(sizeHint: size);
                return _buffer.GetMemory(size)[..size];
            }
            catch (NoMemoryException e)
            {
                throw new IOException($"This node has no memory for an answer of {size} bytes now.", e);
            }
        }

        public void Dispose()
        {
            _buffer?.Dispose();
            _share?.Dispose();
        }
    }
}
