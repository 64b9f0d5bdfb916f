using FlyMQ.Admin.Nodes;
using FlyMQ.Broker;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// Counts the records that a source has beyond the ends at which its topics were promoted, while this node is the
/// controller and until the mirror is deleted. Touched by its own task only.
/// </summary>
internal sealed class SourceWatch(AdminCluster cluster, string name, Guid id, CancellationToken stopping) : IDisposable
{
    private const int ShortestPauseMs = 2000,
        FailureMs = 10_000,
        LongestPauseMs = 30_000,
        MsOfPartition = 5,
        BytesOfFetch = 1 << 20;

    private readonly MirrorControlEvents _events = new(cluster.Backend.Parts.Loggers.CreateLogger("FlyMQ.Mirrors"));
    private readonly Dictionary<(string Topic, int Partition), Surplus> _partitions = [];
    private SourceCluster? _source;
    private long _revision;

    private BrokerParts Parts => cluster.Backend.Parts;

    public async Task RunAsync()
    {
        try
        {
            while (Parts.Metadata.Image.Mirrors.GetValueOrDefault(name) is { } mirror && mirror.Id == id)
            {
                await TickAsync(mirror);
                var pauseMs = mirror.Promoted.Values.Sum(topic => (long)topic.Ends.Length) * MsOfPartition;
                var pause = TimeSpan.FromMilliseconds(
                    Math.Clamp(pauseMs, _source is null ? FailureMs : ShortestPauseMs, LongestPauseMs)
                );
                await Task.Delay(pause, Parts.Time, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The broker stops.
        }
    }

    public void Dispose()
    {
        Disconnect();
        _partitions.Clear();
        cluster.Backend.Broker.MirrorChecks.SetUncopied(id, []);
    }

    private void Disconnect()
    {
        _source?.Dispose();
        _source = null;
    }

    private async Task TickAsync(MirrorImage mirror)
    {
        if (Parts.Metadata.LeaderId != Parts.NodeId)
        {
            Dispose();
            return;
        }

        if (mirror.Revision != _revision)
        {
            Disconnect();
        }

        try
        {
            (_source, _revision) = (_source ?? MirrorSources.Open(mirror, Parts), mirror.Revision);
            await LookAsync(_source, mirror);
        }
        catch (Exception error) when (Findings.IsOfSource(error))
        {
            // A source may be gone for good. What it was seen to have still counts.
            Disconnect();
        }
        catch (Exception error) when (!(error is OperationCanceledException && stopping.IsCancellationRequested))
        {
            _events.RoundFailed(name, error);
            Disconnect();
        }

        cluster.Backend.Broker.MirrorChecks.SetUncopied(
            id,
            [
                .. from partition in _partitions
                where partition.Value.Records > 0
                group partition.Value.Records by partition.Key.Topic into topic
                orderby topic.Key
                select (topic.Key, topic.Sum()),
            ]
        );
    }

    private async Task LookAsync(SourceCluster source, MirrorImage mirror)
    {
        await source.RefreshAsync(stopping);
        var topics = mirror.Promoted.Where(t => source.Lists(t.Key, t.Value.SourceTopicId)).ToDictionary();
        foreach (var gone in _partitions.Keys.Where(key => !topics.ContainsKey(key.Topic)).ToList())
        {
            _partitions.Remove(gone);
        }

        var led = topics.Keys.Where(topic => source.Topics[topic].Partitions.TrueForAll(p => p.LeaderId >= 0));
        var ends = await source.OffsetsAsync(led, ListOffsetsTimestamp.Latest, stopping);
        foreach (var (key, end) in ends.Where(end => topics.ContainsKey(end.Key.Topic)))
        {
            var copied = topics[key.Topic].Ends.ElementAtOrDefault(key.Partition);
            var from = copied < 0 ? end : copied;
            _partitions[key] = _partitions.GetValueOrDefault(key, new(from, from, 0)) with { End = end };
        }

        var unread = _partitions
            .Keys.Where(key => ends.ContainsKey(key) && _partitions[key].ReadUpTo < _partitions[key].End)
            .ToLookup(key =>
                source.Topics[key.Topic].Partitions.Find(p => p.PartitionIndex == key.Partition)!.LeaderId
            );
        var answers = await source.AskEachAsync(
            unread.Select(ofBroker => ofBroker.Key),
            (broker, connection) => connection.AskAsync(RequestOf(source, unread[broker]), stopping),
            failed: null,
            stopping
        );
        var names = topics.Keys.ToLookup(topic => source.Topics[topic].TopicId);
        foreach (var topic in answers.SelectMany(answer => answer.Responses))
        {
            var topicName = topic.Topic.Length > 0 ? topic.Topic : names[topic.TopicId].FirstOrDefault("");
            topic.Partitions.ForEach(data => Count((topicName, data.PartitionIndex), data));
        }
    }

    // Markers take offsets too, as when the source aborts a transaction that was left open. Only the records tell.
    private FetchRequest RequestOf(SourceCluster source, IEnumerable<(string Topic, int Partition)> partitions) =>
        new()
        {
            MaxBytes = BytesOfFetch,
            Topics =
            [
                .. partitions
                    .OrderBy(key => _partitions[key].End - _partitions[key].ReadUpTo)
                    .GroupBy(key => key.Topic)
                    .Select(topic => new FetchRequest.FetchTopic
                    {
                        Topic = topic.Key,
                        TopicId = source.Topics[topic.Key].TopicId,
                        Partitions =
                        [
                            .. topic.Select(key => new FetchRequest.FetchPartition
                            {
                                Partition = key.Partition,
                                FetchOffset = _partitions[key].ReadUpTo,
                                PartitionMaxBytes = BytesOfFetch,
                            }),
                        ],
                    }),
            ],
        };

    private void Count((string, int) key, FetchResponse.PartitionData data)
    {
        var rest = (data.Records as SequenceRecordsSource)?.Records.First ?? default;
        while (
            _partitions.TryGetValue(key, out var known)
            && RecordBatchHeader.TryRead(rest.Span, out var batch)
            && batch.SizeInBytes >= RecordBatchHeader.Size
            && batch.SizeInBytes <= rest.Length
        )
        {
            var offsets = Math.Max(0, batch.NextOffset.Value - known.ReadUpTo);
            _partitions[key] = known with
            {
                ReadUpTo = known.ReadUpTo + offsets,
                Read = known.Read + (batch.IsControl ? 0 : Math.Clamp(batch.RecordCount, 0, offsets)),
            };
            rest = rest[batch.SizeInBytes..];
        }
    }

    /// <summary>What a partition has beyond its copy. Each offset that is not read yet counts as a record.</summary>
    private readonly record struct Surplus(long End, long ReadUpTo, long Read)
    {
        public long Records => Read + Math.Max(0, End - ReadUpTo);
    }
}
