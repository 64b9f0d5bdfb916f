using System.Collections.Concurrent;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.GameDay;

/// <summary>
/// Every situation at once, each at a real broker of its own, all in one job of a real Prometheus with the shipped rules. The right alert fires in time, no other one fires, and the
/// dashboard's first row tells it.
/// </summary>
/// <remarks>Runs alone: other tests would hurt the harmless situations.</remarks>
[CollectionDefinition(nameof(GameDayTests), DisableParallelization = true)]
[Collection(nameof(GameDayTests))]
public sealed class GameDayTests : IAsyncDisposable
{
    private const int Well = 0, LookToday = 1, ActNow = 2, Down = 3;
    private readonly GameClock _clock = new();
    private readonly CancellationTokenSource _end = new();
    private readonly List<Stage> _stages = [];
    private readonly Dictionary<string, PanelQuery> _firstRow = Dashboard.Read().Queries.Where(query => query.Row == "Is it well?").ToDictionary(query => query.Panel);
    private readonly ConcurrentQueue<string> _complaints = [];
    private Task _playing = Task.CompletedTask;

    [Fact]
    [Trait("long", "gameday")]
    public async Task Each_harm_wakes_somebody_with_its_own_alert_and_nothing_harmless_does()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var program = Programs.Require("prometheus");
        Programs.Require("strace");
        KcatProgram.Require();
        Librdkafka.EnsureLoaded();
        foreach (var situation in Situations.All)
        {
            _stages.Add(await Stage.BuildAsync(situation, _clock, _end.Token));
            await _stages[^1].RehearseAsync();
        }

        await using var prometheus = await PrometheusServer.StartAsync(program, [.. _stages.Select(stage => stage.Instance)], _clock.ScrapeSeconds, _clock.Shorten);
        await Until.TrueAsync("all brokers are scraped", async () => (await prometheus.QueryAsync("up == 1")).Count == _stages.Count);
        _clock.Start();
        var plays = _stages.ToDictionary(stage => stage, stage => Task.Run(() => stage.Situation.Play(stage)));
        _playing = Task.WhenAll(plays.Values);

        await WatchAsync(prometheus);
        await CheckOtherAlertsAsync(prometheus);
        await Task.WhenAll(_stages.Where(stage => stage.Situation.Alert is null).Select(stage => CheckFirstRowAsync(prometheus, stage, Well)));
        foreach (var (stage, play) in plays)
        {
            Require(!play.IsFaulted, stage, $"{play.Exception}");
        }

        Assert.True(_complaints.IsEmpty, string.Join('\n', _complaints));
    }

    [Fact]
    public void The_documentation_has_the_table_of_all_situations()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "tests/FlyMQ.Compatibility/GameDay/README.md"));
        var rows = Situations.All.Select(s => s.Alert is null ? $"| {s.Happens} | none | | |\n" : $"| {s.Happens} | `{s.Alert}` | {s.Within} min | {s.Shows?.Panel} |\n".Replace("|  |", "| |", StringComparison.Ordinal));
        Assert.Contains($"|---|---|---|---|\n{string.Concat(rows)}\n", page, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        // The test has looked at their faults. A consumer's Close can hang as its Dispose does (see Librdkafka.Destroy).
        await _playing.WaitAsync(TimeSpan.FromMinutes(2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_playing.IsCompleted)
        {
            TestContext.Current.SendDiagnosticMessage($"{Librdkafka.LeftBehind} the game day's clients have not ended within two minutes.");
        }

        foreach (var stage in _stages)
        {
            await stage.DisposeAsync();
        }

        _end.Dispose();
    }

    private async Task WatchAsync(PrometheusServer prometheus)
    {
        var waiting = _stages.Where(stage => stage.Situation.Alert is not null).ToList();
        List<Task> looks = [];
        for (; waiting.Count > 0 || _clock.Minute < Situations.Minutes; await Task.Delay(TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken))
        {
            var firing = await prometheus.QueryAsync("ALERTS{alertstate=\"firing\"}");
            foreach (var stage in waiting.ToList())
            {
                var (situation, after) = (stage.Situation, _clock.Minute - stage.Situation.At);
                if (firing.FirstOrDefault(alert => alert.Labels.GetValueOrDefault("instance") == stage.Instance && alert.Labels["alertname"] == situation.Alert) is { } alert)
                {
                    waiting.Remove(stage);
                    TestContext.Current.TestOutputHelper!.WriteLine($"{situation.Happens}: {situation.Alert} after {after:F1} min");
                    Require(after >= 0, stage, $"{situation.Alert} fired before the harm");
                    looks.Add(CheckFirstRowAsync(prometheus, stage, situation.Alert == "FlyMQBrokerDown" ? Down : alert.Labels["severity"] == "critical" ? ActNow : LookToday));
                    Require((await prometheus.RunbookAsync(situation.Alert!)).Contains($"\n### {situation.Alert}\n", StringComparison.Ordinal), stage, "runbook_url leads to no runbook");
                }
                else if (after > situation.Within + _clock.Slack)
                {
                    waiting.Remove(stage);
                    Require(false, stage, $"{situation.Alert} has not fired after {after:F0} min\n{stage.Broker.LogTail}");
                }
            }
        }

        await Task.WhenAll(looks);
    }

    private async Task CheckOtherAlertsAsync(PrometheusServer prometheus)
    {
        foreach (var alert in await prometheus.QueryAsync("count_over_time(ALERTS{alertstate=\"firing\"}[1d])"))
        {
            var stage = _stages.Single(stage => stage.Instance == alert.Labels.GetValueOrDefault("instance"));
            Require(alert.Labels["alertname"] == stage.Situation.Alert, stage, $"{alert} fired");
        }
    }

    private async Task CheckFirstRowAsync(PrometheusServer prometheus, Stage stage, int verdict)
    {
        var until = _clock.Minute + (stage.Situation.ComesAndGoes ? _clock.Slack : 0);
        var untruth = await UntruthOfFirstRowAsync(prometheus, stage, verdict);
        while (untruth is not null && _clock.Minute < until)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken);
            untruth = await UntruthOfFirstRowAsync(prometheus, stage, verdict);
        }

        Require(untruth is null, stage, $"{untruth}");
    }

    private async Task<string?> UntruthOfFirstRowAsync(PrometheusServer prometheus, Stage stage, int verdict)
    {
        async Task<List<FoundSeries>> PanelAsync(string title)
        {
            var query = _firstRow[title];
            var found = await prometheus.QueryAsync(_clock.Shorten(Dashboard.Substitute(query.Expression, new Dictionary<string, string> { ["instance"] = stage.Instance, ["__range"] = "2h" })));
            return
            [
                .. found.Where(series => series.Labels.GetValueOrDefault("instance", stage.Instance) == stage.Instance)
                    .Select(series => query.Unit == "s" ? series with { Last = _clock.MinutesOf(TimeSpan.FromSeconds(series.Last)) } : series),
            ];
        }

        var told = (await PanelAsync("Verdict")).Single().Last;
        var alerts = string.Join(", ", (await PanelAsync("Alerts")).Select(alert => alert.Labels["alertname"]));
        if (told != verdict || alerts != (stage.Situation.Alert ?? "none"))
        {
            return $"the dashboard shows the alerts [{alerts}] and the verdict {told}; the verdict should be {verdict}";
        }

        if ((verdict == Well ? ("Worst group", 0, 10) : stage.Situation.Shows) is not var (panel, min, max))
        {
            return null;
        }

        var values = (await PanelAsync(panel)).Select(series => series.Last).ToList();
        return (verdict == Well || values.Count > 0) && values.All(value => value >= min && value <= max) ? null : $"{panel} shows [{string.Join(", ", values)}], not {min} to {max}";
    }

    private void Require(bool holds, Stage stage, string otherwise)
    {
        if (!holds)
        {
            _complaints.Enqueue($"{stage.Situation.Happens}: {otherwise}");
        }
    }
}
