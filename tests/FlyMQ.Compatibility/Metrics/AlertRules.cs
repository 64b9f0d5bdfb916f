using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>The configuration and the rules for Prometheus, by its own judge.</summary>
public sealed class AlertRules
{
    [Fact]
    public async Task Promtool_accepts_the_configuration_and_both_files_of_rules()
    {
        var promtool = Programs.Require("promtool");
        (await RunAsync(promtool, PrometheusServer.Examples, "check", "config", "prometheus.yml")).Succeeded();
        (await RunAsync(promtool, PrometheusServer.Examples, "check", "rules", "--lint=all", "--lint-fatal", "recording.rules.yml", "alerts.rules.yml")).Succeeded();
    }

    [Fact]
    [Trait("long", "observability")]
    public async Task Every_alert_fires_when_it_should_and_not_otherwise()
    {
        var promtool = Programs.Require("promtool");
        (await RunAsync(promtool, PrometheusServer.Examples, "test", "rules", "alerts.test.yml")).Succeeded();
    }

    [Theory]
    [InlineData("FlyMQConsumerLagSecondsHigh", "catch_up_seconds{job=\"flymq\"} <= 60 * 60", "catch_up_seconds{job=\"flymq\"} < 0")]
    [InlineData("FlyMQGroupStopped", "flymq_consumer_group_steady:bool{job=\"flymq\"}[1d]", "flymq_consumer_group_active:bool{job=\"flymq\"}[1d]")]
    [InlineData("FlyMQBrokerDown", "up{job=\"flymq\"} == 0", "up == 0")]
    [InlineData("FlyMQNoLeader", "(flymq_cluster_leader_known{job=\"flymq\"}) == 0", "(flymq_cluster_leader{job=\"flymq\"}) == 0")]
    [InlineData("FlyMQProduceStopped", "flymq_messages_produced_steady:bool", "flymq_messages_produced_active:bool")]
    [InlineData("FlyMQRetentionRisk", "arrival_lag_seconds{job=\"flymq\"} > 2 * 60", "arrival_lag_seconds{job=\"flymq\"} > 0")]
    [InlineData("FlyMQCertificateExpires", "- time() < 14 * 86400", "- time() < 90 * 86400")]
    [Trait("long", "observability")]
    public async Task The_alerts_tests_notice_an_alert_that_is_wrong(string alert, string right, string wrong)
    {
        var promtool = Programs.Require("promtool");
        var folder = Directory.CreateTempSubdirectory("flymq-alerts-").FullName;
        try
        {
            Assert.Contains(right, RuleFiles.Alerts, StringComparison.Ordinal);
            await File.WriteAllTextAsync(Path.Combine(folder, "alerts.rules.yml"), RuleFiles.Alerts, TestContext.Current.CancellationToken);
            await File.WriteAllTextAsync(Path.Combine(folder, "recording.rules.yml"), RuleFiles.Recording, TestContext.Current.CancellationToken);
            await File.WriteAllTextAsync(Path.Combine(folder, "alerts.test.yml"), TestsOf(alert), TestContext.Current.CancellationToken);
            Assert.Equal(0, (await RunAsync(promtool, folder, "test", "rules", "alerts.test.yml")).ExitCode);

            await File.WriteAllTextAsync(Path.Combine(folder, "alerts.rules.yml"), RuleFiles.Alerts.Replace(right, wrong, StringComparison.Ordinal), TestContext.Current.CancellationToken);
            var run = await RunAsync(promtool, folder, "test", "rules", "alerts.test.yml");
            Assert.Equal(1, run.ExitCode);
            Assert.Contains($"alertname: {alert}, time:", run.Output + run.Error, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void Every_alert_says_how_bad_it_is_what_happened_and_what_to_do_and_is_tested_both_ways()
    {
        Assert.True(RuleFiles.AlertTexts.Count >= 37, "alerts are missing");
        Assert.Distinct(RuleFiles.AlertTexts.Select(alert => alert.Name));
        Assert.All(RuleFiles.AlertTexts, alert =>
        {
            Assert.StartsWith("FlyMQ", alert.Name, StringComparison.Ordinal);
            Assert.Contains(alert.Severity, new[] { "critical", "warning" });
            Assert.NotEmpty(alert.Summary);
            Assert.Matches(@".+\. Runbook: .+\.$", alert.Description);
            Assert.Contains($"alertname: {alert.Name}\n        exp_alerts: []\n", RuleFiles.AlertTests, StringComparison.Ordinal);
            Assert.Contains($"alertname: {alert.Name}\n        exp_alerts:\n", RuleFiles.AlertTests, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void Every_alert_leads_to_a_runbook_that_says_what_it_means_what_to_look_at_and_what_to_do()
    {
        var runbooks = File.ReadAllText(Path.Combine(Repository.Root, "docs/runbooks.md")).Split("\n### ").Skip(1).ToList();
        Assert.Equal(RuleFiles.AlertTexts.Select(alert => alert.Name), runbooks.Select(runbook => runbook.Split('\n')[0]));
        Assert.All(runbooks, runbook => Assert.Matches(@"\n\n\w.+\. \*\*Look at\*\* .+\. \*\*Do:\*\* .+\.\n", runbook));
        Assert.All(RuleFiles.AlertTexts, alert => Assert.EndsWith($"/runbooks.md#{alert.Name}", alert.RunbookUrl, StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public void No_rule_mixes_brokers() => Assert.DoesNotMatch(
        @"\b(by|on) \((?!job, instance\b)|\b(sum|min|max|avg|count) ?\(",
        string.Join('\n', $"{RuleFiles.Recording}{RuleFiles.Alerts}".Split('\n').Where(line => !line.Contains("description:", StringComparison.Ordinal))));

    [Fact]
    public void The_documentation_lists_every_alert_and_no_other()
    {
        var documentation = File.ReadAllText(Path.Combine(Repository.Root, "docs/runbooks.md"));
        var listed = documentation.Split("\n### ").Skip(1).Select(runbook => runbook.Split('.')[0].Split("\n\n"));
        Assert.Equal(
            RuleFiles.AlertTexts.Select(alert => $"{alert.Name} {alert.Severity}").Order(StringComparer.Ordinal),
            listed.Select(words => $"{words[0]} {words[1].ToLowerInvariant()}").Order(StringComparer.Ordinal));
    }

    // The tests of all alerts would keep promtool busy for much longer.
    private static string TestsOf(string alert)
    {
        const string Start = "\n  - interval:";
        var parts = RuleFiles.AlertTests.Split(Start);
        return string.Join(Start, [parts[0], .. parts.Where(test => test.Contains($"alertname: {alert}\n", StringComparison.Ordinal))]);
    }

    private static Task<ProgramRun> RunAsync(string promtool, string folder, params string[] arguments) => ProgramRun.OfAsync(promtool, arguments, limit: TimeSpan.FromMinutes(10), folder: folder);
}
