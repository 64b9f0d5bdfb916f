using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// What one replica has last seen of its records in the bucket. A look at the bucket allows one pass of local retention,
/// unless a stranger or a new loss is found before. Any thread.
/// </summary>
public sealed class ReplicaTrust(NodeTiers tiers, TopicIdPartition partition)
{
    public const int MaxSuspects = 64;

    private const long TrustedMs = 60_000;

    private readonly Lock _gate = new();
    private Offset _wantedBelow;
    private (Offset Below, long UntilMs, TierLoss? Known) _confirmed;
    private ImmutableArray<ObjectId> _suspects = [];
    private bool _hasDoubt;
    private bool _isLookWanted;

    /// <summary>Local retention would delete the records below it. Zero unless it waits for a look at the bucket.</summary>
    public Offset WantedBelow
    {
        get
        {
            lock (_gate)
            {
                return _wantedBelow;
            }
        }
    }

    /// <summary>An object was missing or damaged, and the partition has not been compared with the bucket since.</summary>
    public bool HasDoubt => Volatile.Read(ref _hasDoubt);

    /// <summary>What the quorum knows to be lost; null if nothing is.</summary>
    public TierLoss? Loss =>
        tiers.Parts.Image() is var image
        && image.Tiers?.Losses.GetValueOrDefault(partition) is { } loss
        && loss.Matters(image)
            ? loss
            : null;

    /// <summary>Readers fail at a known loss again and again. That must not keep the files of other records.</summary>
    public bool MayFreeFiles => tiers.MayWrite && (!HasDoubt || Loss is not null);

    /// <inheritdoc cref="Storage.ILogListener.TakeConfirmedBelow"/>
    public Offset TakeConfirmedBelow(Offset wanted)
    {
        var (mayFree, loss, nowMs) = (MayFreeFiles, Loss, tiers.Parts.MonotonicMs());
        lock (_gate)
        {
            var holds = mayFree && nowMs < _confirmed.UntilMs && (loss is null || loss == _confirmed.Known);
            var below = holds ? _confirmed.Below : Offset.Zero;
            (_confirmed, _wantedBelow) = (default, below == Offset.Zero ? wanted : Offset.Zero);
            _isLookWanted &= _wantedBelow != Offset.Zero;
            return below;
        }
    }

    /// <summary>A look counts only if local retention waits for it all the while. So none is older than the wish to delete.</summary>
    /// <returns>The <see cref="Loss"/>.</returns>
    public TierLoss? BeginLook()
    {
        lock (_gate)
        {
            _isLookWanted = _wantedBelow != Offset.Zero;
        }

        return Loss;
    }

    /// <summary>Answers <see cref="WantedBelow"/>. Zero refuses.</summary>
    /// <param name="known">What <see cref="BeginLook"/> has returned.</param>
    public void Confirm(Offset below, TierLoss? known)
    {
        var untilMs = tiers.Parts.MonotonicMs() + TrustedMs;
        lock (_gate)
        {
            (_confirmed, _wantedBelow) = ((_isLookWanted ? below : Offset.Zero, untilMs, known), Offset.Zero);
        }
    }

    /// <summary>Takes any failure of work for the partition.</summary>
    public void OnFailure(Exception failure)
    {
        if (failure is ObjectStoreException { Fault: ObjectFault.Missing or ObjectFault.Damaged } lost)
        {
            Doubt(lost.Damaged is { } id ? [id] : []);
        }
    }

    public void Doubt(params ImmutableArray<ObjectId> suspects)
    {
        var isNew = Loss is null;
        lock (_gate)
        {
            _confirmed = isNew ? default : _confirmed;
            _hasDoubt = true;
            _suspects = [.. _suspects.Union(suspects).TakeLast(MaxSuspects)];
        }
    }

    /// <summary>Begins a comparison. The caller gives the suspects back unless it settles the doubt.</summary>
    public ImmutableArray<ObjectId> TakeDoubt()
    {
        lock (_gate)
        {
            (var suspects, _suspects, _hasDoubt) = (_suspects, [], false);
            return suspects;
        }
    }
}
