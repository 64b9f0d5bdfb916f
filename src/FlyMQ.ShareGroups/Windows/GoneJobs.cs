using FlyMQ.Protocol.Messages.Coordinator;
using static FlyMQ.Protocol.Messages.Coordinator.SharePageValue;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The dead jobs of a window whose records the log does not have any more. Nothing bounds their number, so they are
/// kept as a few ranges. A store writes their page first, so a job is never in no page.
/// </summary>
public sealed class GoneJobs(ShareState stored)
{
    /// <summary>Beyond so many ranges, a new job joins the last range of its reason.</summary>
    private const int MaxRanges = 64;

    private readonly long _stateEpoch = stored.Head.StateEpoch;
    private readonly List<GoneRange> _ranges = [.. stored.Pages.SelectMany(page => page.Gone)];
    private bool _isStale,
        _isInStore;

    /// <summary>A change replaces a range, so a reader may keep them.</summary>
    public IReadOnlyList<GoneRange> Ranges => _ranges;

    /// <summary>True if the next store has something to write.</summary>
    public bool IsStale => _isStale;

    /// <param name="count">The jobs from the one offset to the other.</param>
    public void Add(long first, long last, long count, Death death, long diedMs)
    {
        var alike = -1;
        for (var i = 0; i < _ranges.Count; i++)
        {
            var range = _ranges[i];
            alike = range.Death == (sbyte)death ? i : alike;

            // After a store that was cut short, the next leader finds the same jobs gone.
            if (count == last + 1 - first && range.FirstOffset <= first && first <= range.LastOffset && IsWhole(range))
            {
                count -= range.LastOffset + 1 - first;
                first = range.LastOffset + 1;
            }
        }

        if (count <= 0)
        {
            return;
        }

        var joined =
            alike >= 0 && (_ranges.Count >= MaxRanges || _ranges[alike].LastOffset + 1 == first)
                ? _ranges[alike]
                : null;
        var made = new GoneRange
        {
            FirstOffset = Math.Min(first, joined?.FirstOffset ?? first),
            LastOffset = Math.Max(last, joined?.LastOffset ?? last),
            Count = count + (joined?.Count ?? 0),
            Death = (sbyte)death,
            DiedMs = Math.Max(diedMs, joined?.DiedMs ?? 0),
        };
        _isStale = true;
        if (joined is null)
        {
            _ranges.Add(made);
        }
        else
        {
            _ranges[alike] = made;
        }
    }

    public void Remove(Predicate<GoneRange> isChosen) => _isStale |= _ranges.RemoveAll(isChosen) > 0;

    /// <summary>The page, if it differs from the stored one.</summary>
    public SharePageValue[] BeginStore()
    {
        _isInStore = _isStale;
        _isStale = false;
        return _isInStore
            ?
            [
                new()
                {
                    Number = GoneNumber,
                    StateEpoch = _stateEpoch,
                    Gone = [.. _ranges],
                },
            ]
            : [];
    }

    public void EndStore(bool isCommitted) => _isStale |= _isInStore && !isCommitted;

    private static bool IsWhole(GoneRange range) => range.Count == range.LastOffset + 1 - range.FirstOffset;
}
