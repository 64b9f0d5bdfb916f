using FlyMQ.Base.Jobs;
using FlyMQ.Broker;
using FlyMQ.Http;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Admin.Balancing;

/// <summary>
/// Deletes a <see cref="MoveThrottle"/> when its moves are over, so that no client has to stay for that. Every node
/// watches, and the controller acts. Touched by its own loop only.
/// </summary>
public sealed class ThrottleSweeper : IAsyncDisposable
{
    private const int TopicsOfCommand = 2000;

    private readonly IMetadataQuorum _metadata;
    private readonly Job _job;

    /// <summary>The throttled topics that had no move at the last look. Theirs may have been about to start.</summary>
    private Dictionary<Guid, TopicImage> _idle = [];

    /// <summary>Outlasts the lists, which go with their topics.</summary>
    private bool _ownsRate;

    private ThrottleSweeper(IMetadataQuorum metadata, int nodeId, JobBoard jobs, AdminEvents events)
    {
        (_metadata, _job) = (metadata, jobs.New("removal of throttles"));
        _job.Repeat(TimeSpan.FromSeconds(3), stopping => SweepAsync(nodeId, events, stopping));
    }

    public static ThrottleSweeper Start(NodeContext parts, AdminEvents events) =>
        new(parts.Metadata, parts.NodeId, parts.Jobs, events);

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    private static ConfigChange Deletion(ConfigResource resource, string key) =>
        new(resource, ReplaceAll: false, [new(key, ConfigOperation.Delete, null)]);

    private async Task SweepAsync(int nodeId, AdminEvents events, CancellationToken stopping)
    {
        if (FindDue(_metadata.Image) is [_, ..] due && _metadata.LeaderId == nodeId)
        {
            // After a refusal the next look finds the same.
            var result = await _metadata.ProposeAsync(new AlterConfigs(Guid.NewGuid(), [.. due]), stopping);
            events.ThrottleSwept(result.IsOk ? "done" : result.Message ?? $"{result.Error}");
        }
    }

    private List<ConfigChange> FindDue(ClusterImage image)
    {
        var throttled = image.Topics.Values.Where(MoveThrottle.IsSetOn).ToList();
        var idle = throttled.Where(topic => !topic.Partitions.Any(p => p.IsMoving)).ToDictionary(topic => topic.Id);
        var due = idle
            .Values.Where(topic => ReferenceEquals(topic.Configs, _idle.GetValueOrDefault(topic.Id)?.Configs))
            .Take(TopicsOfCommand)
            .Select(topic => Deletion(ConfigResource.Topic(topic.Name), MoveThrottle.ReplicasKey))
            .ToList();
        _idle = idle;
        _ownsRate =
            (_ownsRate || throttled.Count > 0)
            && image.ConfigsOf(ConfigResource.AllBrokers).ContainsKey(MoveThrottle.RateKey)
            && !image.Topics.Values.Any(MoveThrottle.IsSetByHandOn);
        return _ownsRate && due.Count == throttled.Count
            ? [.. due, Deletion(ConfigResource.AllBrokers, MoveThrottle.RateKey)]
            : due;
    }
}
