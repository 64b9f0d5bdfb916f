using FlyMQ.Base.Text;
using FlyMQ.Broker;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// Counts the records that a source has and the promoted topics lack, also in topics that it has created since. It runs while
/// this node is the controller and until the mirror is deleted. Touched by its own task only.
/// </summary>
internal sealed class SourceWatch(MirrorCluster cluster, string name, Guid id, CancellationToken stopping) : IDisposable
{
    private const int ShortestPauseMs = 2000,
        FailureMs = 10_000,
        LongestPauseMs = 30_000,
        MsOfPartition = 5,
        BytesOfFetch = 1 << 20;

    private readonly MirrorControlEvents _events = new(cluster.Node.Loggers.CreateLogger("FlyMQ.Mirrors"));
    private readonly Dictionary<(string Topic, int Partition), Surplus> _partitions = [];
    private SourceCluster? _source;
    private long _revision;

    private NodeContext Node => cluster.Node;

    public async Task RunAsync()
    {
        while (Node.Metadata.Image.Mirrors.GetValueOrDefault(name) is { } mirror && mirror.Id == id)
        {
            await TickAsync(mirror);
            var pauseMs = (long)_partitions.Count * MsOfPartition;
            var pause = TimeSpan.FromMilliseconds(
                Math.Clamp(pauseMs, _source is null ? FailureMs : ShortestPauseMs, LongestPauseMs)
            );
            await Task.Delay(pause, Node.Time, stopping);
        }
    }

    public void Dispose()
    {
        Disconnect();
        _partitions.Clear();
        cluster.Mirrors.Checks.SetUncopied(id, []);
    }

    private void Disconnect()
    {
        _source?.Dispose();
        _source = null;
    }

    private async Task TickAsync(MirrorImage mirror)
    {
        if (Node.Metadata.LeaderId != Node.NodeId)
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
            (_source, _revision) = (_source ?? MirrorSources.Open(mirror, cluster), mirror.Revision);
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

        cluster.Mirrors.Checks.SetUncopied(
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

    /// <summary>The topics that no producer should write to, with what was copied of them.</summary>
    private static Dictionary<string, PromotedTopic> Watched(
        SourceCluster source,
        MirrorImage mirror,
        ClusterImage image
    )
    {
        var pattern = TextPattern.ForTopics(mirror.Settings.TopicPattern)!;
        var sameSource = image.Mirrors.Values.Where(other => other.SourceClusterId == mirror.SourceClusterId).ToList();
        Dictionary<string, PromotedTopic> topics = [];
        foreach (var name in source.Topics.Keys.Except(source.Copies))
        {
            var promoted = mirror.Promoted.GetValueOrDefault(name);
            if (promoted is not null && source.Lists(name, promoted.SourceTopicId))
            {
                topics[name] = promoted;
            }
            else if ((promoted is not null || IsNew(name)) && !IsCopiedAnew(name))
            {
                topics[name] = new(source.Topics[name].TopicId, []);
            }
        }

        return topics;

        bool IsNew(string name) =>
            mirror.IsPromoted
            && !mirror.Ended.ContainsKey(name)
            && !source.Topics[name].IsInternal
            && !TopicRules.IsInternal(name)
            && pattern.IsMatch(name);

        bool IsCopiedAnew(string name) =>
            sameSource.Exists(other =>
                (
                    image.TopicOrNull(name)?.Mirror is { } mark && mark.Mirror == other.Name
                        ? mark.SourceTopicId
                        : other.Promoted.GetValueOrDefault(name)?.SourceTopicId
                )
                    is { } copied
                && source.Lists(name, copied)
            );
    }

    private static Surplus SurplusOf(Surplus? known, PromotedTopic topic, int partition, long end)
    {
        if (known is null)
        {
            var copied = topic.Ends.ElementAtOrDefault(partition);
            known =
                copied < 0
                    ? new(topic.SourceTopicId, end, end)
                    : new(topic.SourceTopicId, topic.Stable.ElementAtOrDefault(partition), copied);
        }

        // Without ids, a topic that is created again shows as one that has shrunk.
        known = known.TopicId == Guid.Empty && end < known.End ? new(Guid.Empty, 0, 0) : known;
        known.End = end;
        return known;
    }

    private async Task LookAsync(SourceCluster source, MirrorImage mirror)
    {
        await source.RefreshAsync(stopping, copiesOf: Node.Metadata.Image.ClusterIdText);
        var topics = Watched(source, mirror, Node.Metadata.Image);
        var gone = _partitions.Where(p => topics.GetValueOrDefault(p.Key.Topic)?.SourceTopicId != p.Value.TopicId);
        gone.ToList().ForEach(partition => _partitions.Remove(partition.Key));
        var led = topics.Keys.Where(topic => source.Topics[topic].Partitions.TrueForAll(p => p.LeaderId >= 0));
        var ends = await source.OffsetsAsync(led, ListOffsetsTimestamp.Latest, stopping);
        foreach (var (key, end) in ends.Where(end => topics.ContainsKey(end.Key.Topic)))
        {
            _partitions[key] = SurplusOf(_partitions.GetValueOrDefault(key), topics[key.Topic], key.Partition, end);
        }

        var unread = _partitions
            .Keys.Where(key => ends.ContainsKey(key) && _partitions[key].Next is not null)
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
            foreach (var data in topic.Partitions)
            {
                var batches = (data.Records as SequenceRecordsSource)?.Records.First ?? default;
                _partitions.GetValueOrDefault((topicName, data.PartitionIndex))?.Take(batches);
            }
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
                    .OrderBy(key => _partitions[key].End - _partitions[key].Next)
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
                                FetchOffset = _partitions[key].Next!.Value,
                                PartitionMaxBytes = BytesOfFetch,
                            }),
                        ],
                    }),
            ],
        };
}
