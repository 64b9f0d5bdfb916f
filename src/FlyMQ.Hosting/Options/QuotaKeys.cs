using FlyMQ.Broker.Requests.Quotas;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class QuotaKeys
{
    public static readonly OptionSection Section = new("quotas", "The time that clients' quotas look back on. The quotas themselves are set with `flymq-cli quotas` ([quotas.md](quotas.md)).");

    private static readonly QuotaWindows Defaults = new();

    public static readonly OptionKey<int> WindowNum = Section.Key(
        "window_num", Whole(2, 100), Defaults.Count, "The number of windows, the current one included.", "quota.window.num");

    public static readonly OptionKey<int> WindowSizeSeconds = Section.Key(
        "window_size_seconds", Whole(1, 3600), Defaults.SizeSeconds, "The length of a window.", "quota.window.size.seconds");

    public static QuotaWindows Read(OptionValues values) => new() { Count = values.Get(WindowNum), SizeSeconds = values.Get(WindowSizeSeconds) };
}
