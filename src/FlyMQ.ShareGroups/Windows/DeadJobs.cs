using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>Redrives and discards the dead jobs of a window.</summary>
/// <remarks>
/// A redrive turns a job from dead to due within its cold page. So it needs no room in the window, and can be repeated:
/// a job that is not dead is never touched.
/// </remarks>
internal sealed class DeadJobs(ColdPages cold, GoneJobs gone)
{
    /// <summary>The same jobs with all their deliveries, due at once.</summary>
    public static ColdRun Redriven(ColdRun dead) =>
        new(dead.First, dead.Count, Death: 0, Deliveries: 0, IsRedriven: true, TimeMs: 0);

    public DeadOutcome Change(DeadChoice choice)
    {
        var named = choice.Offsets?.ToHashSet();
        bool Chooses(SharePageValue.GoneRange range) =>
            choice.Matches(range.Death, range.DiedMs) && named?.Contains(range.FirstOffset) != false;

        var ranges = gone.Ranges.Where(Chooses).ToList();
        var (withRecord, withoutRecord) = (
            named is null ? ChangeAll(choice) : ChangeNamed(choice),
            ranges.Sum(r => r.Count)
        );
        if (choice is { Discards: true, IsDryRun: false })
        {
            gone.Remove(Chooses);
        }

        var notDead = named is null ? 0 : named.Count - withRecord - ranges.Count;
        return choice.Discards
            ? new DeadOutcome(withRecord + withoutRecord, WithoutRecord: 0, notDead)
            : new DeadOutcome(withRecord, withoutRecord, notDead);
    }

    private static ColdRun Changed(ColdRun dead, DeadChoice choice) =>
        choice.Discards ? dead with { Count = 0 } : Redriven(dead);

    private long ChangeAll(DeadChoice choice)
    {
        var count = 0L;
        cold.Rewrite(
            page => page.Figures().Dead > 0,
            run =>
            {
                var isChosen = choice.Matches(run.Death, run.TimeMs);
                count += isChosen ? run.Count : 0;
                return isChosen && !choice.IsDryRun ? Changed(run, choice) : run;
            }
        );
        return count;
    }

    private long ChangeNamed(DeadChoice choice)
    {
        var chosen = cold.RunsAt(choice.Offsets!).FindAll(job => choice.Matches(job.Death, job.TimeMs));
        foreach (var job in choice.IsDryRun ? [] : chosen)
        {
            cold.Put(Changed(job, choice));
        }

        return chosen.Count;
    }
}

/// <summary>The dead jobs of one partition that an operator redrives or discards.</summary>
/// <param name="Reason"><see cref="Death.None"/> for all.</param>
/// <param name="Offsets">Null for all.</param>
public sealed record DeadChoice(
    bool Discards,
    bool IsDryRun = false,
    long SinceMs = 0,
    Death Reason = Death.None,
    IReadOnlyList<long>? Offsets = null
)
{
    /// <summary>The time of a death as it is kept. Jobs that die in one second share a run.</summary>
    public static long SecondOf(long unixMs) => unixMs - (unixMs % 1000);

    public bool Matches(sbyte death, long diedMs) =>
        death != 0 && (Reason == Death.None || (sbyte)Reason == death) && diedMs >= SecondOf(SinceMs);
}

/// <param name="Jobs">Those that are changed, or would be.</param>
/// <param name="WithoutRecord">Those that a redrive leaves dead.</param>
/// <param name="NotDead">The named offsets that have no such job.</param>
public readonly record struct DeadOutcome(long Jobs, long WithoutRecord, long NotDead);
