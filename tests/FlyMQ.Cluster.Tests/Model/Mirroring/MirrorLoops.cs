using System.Buffers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Mirroring;

/// <summary>Stands for <c>MirrorServices</c>, <c>SourceLink</c> and <c>FetchLoop</c>.</summary>
internal sealed class MirrorLoops(BrokerProcess process, SimulatedSource source)
{
    private const int AnswerMs = 1500;
    private const int RefreshMs = 2000;

    private readonly World _world = process.World;
    private LedMirror _led = null!;
    private bool _hasChanged;
    private bool _isRoutingDue;

    public void Start() => process.Start(Follow());

    public void OnChanged() => _hasChanged = true;

    private IEnumerable<Wait> Follow()
    {
        yield return Wait.Until(() => !process.Image.Mirrors.IsEmpty);
        var mirror = process.Image.Mirrors.Values.Single();
        var limits = new MirrorLimits(MaxOpenedBytes: 1 << 20, WindowBytes: _world.Any(1000, 1 << 20));
        _led = new LedMirror(mirror, process.Local.Partitions, process.Logs.Store, limits, process.Clock, OnChanged);
        process.Start(Route());
        for (List<MirrorReport> reported = []; ; )
        {
            (_hasChanged, var reports) = (false, new List<MirrorReport>());
            var isPromoting = TryPromoteWithoutMarkers(reports) || _led.Follow(process.Image, reported, reports);
            (_isRoutingDue, reported) = (true, reports);
            if (reports.Count > 0)
            {
                var command = new ReportMirroredPartitions(_world.NewId(), [.. reports]);
                foreach (var wait in process.Propose([command], () => reported = []))
                {
                    yield return wait;
                }
            }

            yield return Wait.For(20);
            // The limit stands for the end of a suspension.
            yield return Wait.Until(() => _hasChanged || isPromoting || reports.Count > 0, 1000);
        }
    }

    private bool TryPromoteWithoutMarkers(List<MirrorReport> reports)
    {
        if (
            process.Cluster.Settings.Fault != PlantedFault.PromotesWithoutMarkers
            || process.Image.TopicOrNull(SimulatedCluster.TopicId) is not { Mirror.IsPromoting: true }
        )
        {
            return false;
        }

        var led = process.Local.Partitions.All.Where(partition => partition.View.IsLeader).OrderBy(p => p.Id.Partition);
        reports.AddRange(led.Select(p => new MirrorReport(p.Id, p.View.LeaderEpoch, new() { IsPromoted = true })));
        return true;
    }

    private IEnumerable<Wait> Route()
    {
        for (var refreshedAtMs = _world.NowMs; ; )
        {
            var isRefresh = _world.NowMs >= refreshedAtMs + RefreshMs;
            (refreshedAtMs, _isRoutingDue) = (isRefresh ? _world.NowMs : refreshedAtMs, false);
            var need = _led.NeedOf(all: isRefresh);
            if (need.Topics.Count > 0)
            {
                var call = Call<MetadataResponse>(answer => answer(source.Metadata()));
                yield return Wait.Until(() => call.Answer is not null, AnswerMs);
                if (call.Answer is { } answer)
                {
                    _led.OnMetadata(need.Topics, answer).ForEach(fetcher => process.Start(Fetch(fetcher)));
                }
                else
                {
                    _led.OnFailure("No answer.");
                }
            }

            yield return Wait.For(25);
            yield return Wait.Until(() => _isRoutingDue, need.IsWaiting || need.Topics.Count > 0 ? 25 : RefreshMs);
        }
    }

    private IEnumerable<Wait> Fetch(MirrorFetcher fetcher)
    {
        var isAdded = false;
        fetcher.Added = () => isAdded = true;
        do
        {
            while (fetcher.HasWork)
            {
                foreach (var wait in FetchOnce(fetcher))
                {
                    yield return wait;
                }
            }

            yield return Wait.Until(() => isAdded, 1000);
            isAdded = false;
        } while (!_led.TryRetire(fetcher));
    }

    private IEnumerable<Wait> FetchOnce(MirrorFetcher fetcher)
    {
        var broker = fetcher.Address.Port;
        if (fetcher.NextListing() is { } listing)
        {
            var listed = Call<ListOffsetsResponse>(answer => answer(source.List(broker, listing)));
            yield return Wait.Until(() => listed.Answer is not null, AnswerMs);
            if (listed.Answer is null)
            {
                fetcher.Fail("No answer.", isSlow: true);
                yield break;
            }

            fetcher.Apply(listed.Answer);
        }

        while (fetcher.Backlog() is var (cursor, end))
        {
            var waiting = cursor.Copy.Partition.WaitForAsync(end, cursor.Copy.Epoch, 500, default).AsTask();
            yield return Wait.Until(() => waiting.IsCompleted);
            if (waiting.Done() != ErrorCode.None)
            {
                _world.Count(Happening.CopyAwaitsFollowers);
                fetcher.GiveUpOn(cursor);
            }
        }

        if (
            _led.Throttle.Available() is not (> 0 and var allowed)
            || fetcher.NextFetch(source.FetchVersion, allowed) is not var (request, _)
        )
        {
            yield return Wait.For(50);
            yield break;
        }

        var (call, askedAtMs) = (Call<FetchResponse>(answer => source.Fetch(broker, request, answer)), _world.NowMs);
        yield return Wait.Until(() => call.Answer is not null, AnswerMs);
        if (call.Answer is null)
        {
            fetcher.Fail("No answer.", isSlow: true);
            yield break;
        }

        HideProofs(call.Answer);
        var bytes = fetcher.Apply(call.Answer, _world.NowMs - askedAtMs);
        _led.Throttle.Spend(bytes);
        yield return Wait.For(bytes == 0 ? 20 : 0);
    }

    private void HideProofs(FetchResponse answer)
    {
        var all = answer.Responses.SelectMany(topic => topic.Partitions);
        foreach (var data in process.Cluster.Settings.Fault == PlantedFault.CopiesWithoutProof ? all : [])
        {
            var records = (data.Records as SequenceRecordsSource)?.Records.First ?? default;
            var end = process.Local.Open[data.PartitionIndex]?.Log.EndOffset;
            if (
                RecordBatchHeader.TryRead(records.Span, out var first)
                && first.BaseOffset < end
                && first.SizeInBytes < records.Length
            )
            {
                data.Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(records[first.SizeInBytes..]));
            }
        }
    }

    private Pending<T> Call<T>(Action<Action<T>> handle)
        where T : class
    {
        var (pending, network) = (new Pending<T>(), process.Cluster.Network);
        var back = network.Pipe(Network.Clients, process.Machine, Traffic.Produce, isAnswer: true);
        network.Pipe(process.Machine, Network.Clients, Traffic.Produce)(() =>
        {
            if (source.IsUp)
            {
                handle(answer => back(() => process.Enter(() => pending.Answer = answer)));
            }
        });
        return pending;
    }

    private sealed class Pending<T>
    {
        public T? Answer { get; set; }
    }
}
