using FlyMQ.Broker.Consumption;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>
/// Sums up what has become of each share group's records on this node. Windows count by themselves, and are collected
/// here, so a group's counters outlast its windows and leave with the group. Safe to use from any thread.
/// </summary>
/// <param name="labelOf">Gives the name under which a group is counted; null if this node knows no such group.</param>
public sealed class ShareOutcomes(Func<string, string?> labelOf)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ShareCounters> _byLabel = new(StringComparer.Ordinal);

    /// <summary>The counters by label. There is always one, so that the sum over a cluster has a value.</summary>
    public List<KeyValuePair<string, ShareCounters>> Collect(IEnumerable<LedShare> shares)
    {
        lock (_gate)
        {
            ForgetDeleted();
            foreach (var share in shares)
            {
                // A leader can serve a new group before it has heard of it. Its counts wait until then.
                if (labelOf(share.Key.Group) is { } label)
                {
                    share.Counters.MoveTo(Of(label));
                }
            }

            return [.. _byLabel.DefaultIfEmpty(new(GroupLabels.Other, new ShareCounters()))];
        }
    }

    /// <summary>Takes the counts of a window that has ended, unless its group is gone.</summary>
    public void CollectLast(LedShare share)
    {
        lock (_gate)
        {
            if (labelOf(share.Key.Group) is { } label)
            {
                // Nobody may ever ask for the metrics.
                if (!_byLabel.ContainsKey(label))
                {
                    ForgetDeleted();
                }

                share.Counters.MoveTo(Of(label));
            }
        }
    }

    private ShareCounters Of(string label) => _byLabel.GetValueOrDefault(label) ?? (_byLabel[label] = new());

    private void ForgetDeleted()
    {
        foreach (var label in _byLabel.Keys)
        {
            if (label != GroupLabels.Other && labelOf(label) != label)
            {
                _byLabel.Remove(label);
            }
        }
    }
}
