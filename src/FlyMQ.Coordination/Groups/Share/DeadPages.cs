using System.Globalization;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>Finds what outlasts a reset or a restore of a share group: the jobs that it has given up. Pure.</summary>
public static class DeadPages
{
    /// <summary>A page's dead and dying jobs below an offset. Those from there on are delivered again.</summary>
    /// <returns>Null if there are none.</returns>
    public static SharePageValue? Below(SharePageValue page, long offset, long stateEpoch)
    {
        var cold = ColdRuns.Unpack(page.Cold).Where(run => run.IsDead && run.First < offset);
        var kept = new SharePageValue
        {
            Number = page.Number,
            StateEpoch = stateEpoch,
            Cold = ColdRuns.Pack([.. cold.Select(run => run.Within(0, offset))]),
            Gone = page.Gone,
            Runs =
            [
                .. from run in page.Runs
                where run.Death != 0 && run.FirstOffset < offset
                select new SharePageValue.Run
                {
                    FirstOffset = run.FirstOffset,
                    Count = (short)Math.Min(run.Count, offset - run.FirstOffset),
                    Death = run.Death,
                    Deliveries = run.Deliveries,
                },
            ],
        };
        return kept.IsEmpty() ? null : kept;
    }

    /// <summary>
    /// The dead jobs below an offset, as the text that is saved beside it in a bucket: the offset from which they are
    /// listed, and their pages.
    /// </summary>
    public static string ToText(SharePosition position, long offset) =>
        string.Join(' ', PageTexts(position, offset).Prepend($"{position.Head!.UnlistedBefore(offset)}"));

    /// <summary>The <see cref="ShareHeadValue.UnlistedBelow"/> in a text of <see cref="ToText"/>. That of 0.2.0 is empty.</summary>
    public static long UnlistedBelowOf(string text) =>
        text == "" ? -1 : long.Parse(text.Split(' ', 2)[0], CultureInfo.InvariantCulture);

    /// <summary>The pages in a text of <see cref="ToText"/>, as far as they lie below an offset.</summary>
    public static IEnumerable<SharePageValue> FromText(string text, long offset, long stateEpoch) =>
        text.Split(' ')
            .Skip(1)
            .Select(page => VersionPrefixed.Decode<SharePageValue>(Convert.FromBase64String(page).AsMemory()))
            .Select(page => Below(page, offset, stateEpoch))
            .OfType<SharePageValue>();

    private static IEnumerable<string> PageTexts(SharePosition position, long offset) =>
        from page in position.Pages
        where page.Gone.Count > 0 || page.Figures().FirstDead < offset
        orderby page.Number
        let dead = page.Figures() is { Waiting: 0 } figures && figures.End <= offset
            ? page
            : Below(page, offset, page.StateEpoch)
        select Convert.ToBase64String(VersionPrefixed.Encode(dead, version: 0));
}
