using FlyMQ.Broker.Fetching;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class FetchKeys
{
    public static readonly OptionSection Section = new("fetch", "The limits of fetches.");

    private static readonly FetchLimits Defaults = new();

    public static readonly OptionKey<int> MaxBytes = Section.Key(
        "max_bytes", Whole(1024), Defaults.MaxBytes, "The maximum bytes in the answer to a fetch, even if the client asks for more.", "fetch.max.bytes");

    public static readonly OptionKey<int> MaxSessions = Section.Key(
        "max_sessions", Whole(0), Defaults.MaxSessions, "The maximum number of fetch sessions.", "max.incremental.fetch.session.cache.slots");

    public static FetchLimits Read(OptionValues values) => new() { MaxBytes = values.Get(MaxBytes), MaxSessions = values.Get(MaxSessions) };
}
