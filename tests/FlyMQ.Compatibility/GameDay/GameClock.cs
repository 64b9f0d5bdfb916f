using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace FlyMQ.Compatibility.GameDay;

/// <summary>The game's time, in minutes. It runs 20 times as fast as real time, or <c>FLYMQ_GAME_SPEED</c> times. At 1 the rules are those that are shipped, word for word.</summary>
internal sealed partial class GameClock
{
    /// <summary>A start or a scrape takes the same real time at every speed, so an alert waits at least this long, and a rate looks back at least half as far.</summary>
    private const double MinWaitSeconds = 20;

    private readonly int _speed = int.Parse(Environment.GetEnvironmentVariable("FLYMQ_GAME_SPEED") ?? "20", CultureInfo.InvariantCulture);
    private readonly Stopwatch _clock = new();

    public double Minute => MinutesOf(_clock.Elapsed);

    public int ScrapeSeconds => _speed == 1 ? 15 : 60 / _speed;

    /// <summary>The minutes that an alert may be late because of the shortest wait and a busy machine.</summary>
    public double Slack => MinutesOf(TimeSpan.FromSeconds(2 * MinWaitSeconds));

    public void Start() => _clock.Start();

    public TimeSpan Real(double minutes) => TimeSpan.FromMinutes(minutes / _speed);

    public double MinutesOf(TimeSpan real) => real.TotalMinutes * _speed;

    /// <summary>Shortens every time in rules or in a query: waits, ranges, offsets, intervals, and thresholds that are written as multiples of 60.</summary>
    public string Shorten(string rules)
    {
        if (_speed == 1)
        {
            return rules;
        }

        var shortened = Duration().Replace(rules, time =>
        {
            var seconds = Number(time.Groups["count"].Value) * time.Groups["unit"].Value switch { "m" => 60, "h" => 3600, _ => 86_400 };
            var min = time.Groups["before"].Value switch { "for: " => MinWaitSeconds, "[" => MinWaitSeconds / 2, _ => 0 };
            return string.Create(CultureInfo.InvariantCulture, $"{time.Groups["before"].Value}{Math.Max(min, seconds / _speed) * 1000:F0}ms");
        });
        return Threshold().Replace(shortened, seconds => $"({seconds.Value} / {_speed})");
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(?<before>for: |interval: |offset |\[)(?<count>\d+)(?<unit>[mhd])\b")]
    private static partial Regex Duration();

    [GeneratedRegex(@"\b\d+( \* 60)+\b")]
    private static partial Regex Threshold();
}
