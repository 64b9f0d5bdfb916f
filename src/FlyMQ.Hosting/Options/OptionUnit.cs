using FlyMQ.Metadata.Configs;

namespace FlyMQ.Hosting.Options;

/// <summary>The unit of a key's numbers. The end of the key's name says it.</summary>
/// <param name="Read">Reads a quantity, in bytes or milliseconds.</param>
/// <param name="Factor">The bytes or milliseconds in one of this unit.</param>
internal sealed record OptionUnit(string Suffix, string Name, Func<string, decimal?> Read, long Factor, string Written)
{
    private static readonly OptionUnit[] All =
    [
        new("_bytes", "bytes", Quantities.Bytes, 1, Quantities.SizeUnits),
        new("_bytes_per_second", "bytes", Quantities.Bytes, 1, Quantities.SizeUnits),
        new("_mb", "MiB", Quantities.Bytes, 1 << 20, Quantities.SizeUnits),
        new("_ms", "milliseconds", Quantities.Milliseconds, 1, Quantities.TimeUnits),
        new("_seconds", "seconds", Quantities.Milliseconds, 1_000, Quantities.TimeUnits),
        new("_minutes", "minutes", Quantities.Milliseconds, 60_000, Quantities.TimeUnits),
        new("_days", "days", Quantities.Milliseconds, 86_400_000, Quantities.TimeUnits),
    ];

    public static OptionUnit? Of(OptionKey key) =>
        key.Form == OptionForm.Number
            ? All.FirstOrDefault(unit => key.Name.EndsWith(unit.Suffix, StringComparison.Ordinal))
            : null;
}
