using System.Globalization;
using FlyMQ.Verification.Clusters;

namespace FlyMQ.Verification.Measuring;

/// <summary>The longest pauses of acks=all for each kind of fault.</summary>
internal sealed class PauseTable
{
    private readonly List<(Fault Kind, TimeSpan During, TimeSpan After)> _faults = [];

    /// <param name="during">The longest pause that began while the cause lasted.</param>
    /// <param name="after">The longest one that began later, when the node came back.</param>
    public void Add(Fault kind, TimeSpan during, TimeSpan after) => _faults.Add((kind, during, after));

    public override string ToString()
    {
        var rows = _faults
            .GroupBy(fault => fault.Kind)
            .OrderBy(kind => kind.Key)
            .Select(kind =>
                Row(
                    $"  {kind.Key}",
                    kind.Count(),
                    kind.Max(f => f.During.TotalSeconds),
                    kind.Max(f => f.After.TotalSeconds)
                )
            );
        return _faults.Count == 0
            ? ""
            : Row("longest pause of acks=all, s", "measured", "at fault", "at return") + string.Concat(rows);
    }

    private static string Row(string what, object count, object during, object after) =>
        string.Create(CultureInfo.InvariantCulture, $"  {what, -36}{count, 14}{during, 12:0.0}{after, 12:0.0}\n");
}
