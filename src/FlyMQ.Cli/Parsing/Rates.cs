using System.CommandLine;
using System.Globalization;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Cli.Parsing;

/// <summary>Reads a throttle, such as <c>50MiB</c> or <c>50MiB/s</c>.</summary>
internal static class Rates
{
    /// <returns>Bytes in a second. Null for <c>none</c>, and without the option.</returns>
    public static long? Of(Invocation run, Option<string?> option)
    {
        if (run.Get(option) is not ({ } text and not "none"))
        {
            return null;
        }

        var size = text.EndsWith("/s", StringComparison.Ordinal) ? text[..^2] : text;
        var bytes = long.TryParse(size, CultureInfo.InvariantCulture, out var plain) ? plain : Quantities.Bytes(size);
        return bytes is >= 1024 and <= long.MaxValue
            ? (long)bytes
            : throw new IOException(
                $"{option.Name} does not accept {text}. Accepted: none, or 1KiB or more, in {Quantities.SizeUnits}."
            );
    }
}
