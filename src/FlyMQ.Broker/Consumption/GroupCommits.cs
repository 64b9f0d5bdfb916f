using System.Runtime.CompilerServices;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// How often each group has committed offsets of each topic since this process started: one for each request and topic. Topics are told by id, so that one
/// that is created again starts at zero; a group's numbers leave with it. Safe to call from any thread.
/// </summary>
/// <param name="max">How many pairs of a group and a topic are told apart. A group's commits of further topics are counted together, under the empty id.</param>
public sealed class GroupCommits(int max)
{
    private readonly Lock _gate = new();
    private readonly GroupTopicTable<StrongBox<long>> _commits = new();

    public void Count(string group, Guid topicId)
    {
        lock (_gate)
        {
            (_commits.Find(group, topicId) ?? _commits.GetOrAdd(group, _commits.Pairs < max ? topicId : Guid.Empty)).Value++;
        }
    }

    public IReadOnlyList<(Guid TopicId, long Commits)> Of(string group)
    {
        lock (_gate)
        {
            return _commits.Of(group) is { } topics ? [.. topics.Select(topic => (topic.Key, topic.Value.Value))] : [];
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            _commits.RemoveGroup(group);
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            _commits.RemoveTopic(topicId);
        }
    }
}
