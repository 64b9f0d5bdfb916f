using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.Observability.Health;
using static FlyMQ.Server.Tests.Health.Facts;

namespace FlyMQ.Server.Tests.Health;

public sealed class HealthJsonTests
{
    [Fact]
    public void The_fixed_fields_have_their_names_types_and_order_and_further_checks_follow()
    {
        var body = Render(Well);
        Assert.Equal(["status", "checks", "uptime", "version"], body.Select(p => p.Key));
        Assert.Equal(("healthy", "7d12h30m", "1.0.0"), ((string?)body["status"], (string?)body["uptime"], (string?)body["version"]));
        Assert.Equal(
            [
                ("storage", """{"status":"healthy","latency_ms":2}"""),
                ("cluster", """{"status":"healthy","leader":"node-1"}"""),
                ("memory", """{"status":"healthy","used_mb":512,"limit_mb":2048}"""),
            ],
            body["checks"]!.AsObject().Take(3).Select(check => (check.Key, check.Value!.ToJsonString())));
    }

    [Fact]
    public void Unknown_values_are_null_and_keep_their_place()
    {
        var checks = Render(Well with { Phase = HealthPhase.Starting, Serving = null, Probe = ProbeFacts.None })["checks"]!;
        Assert.Equal(["status", "latency_ms"], checks["storage"]!.AsObject().Select(p => p.Key));
        Assert.Null(checks["storage"]!["latency_ms"]);
        Assert.Equal(["status", "leader", "reason", "message"], checks["cluster"]!.AsObject().Select(p => p.Key));
        Assert.Null(checks["cluster"]!["leader"]);
    }

    [Fact]
    public void A_check_that_is_not_healthy_says_why()
    {
        var storage = Render(Well with { Serving = Serving with { StorageFull = true } })["checks"]!["storage"]!;
        Assert.Equal("unhealthy", (string?)storage["status"]);
        Assert.Equal("storage_full", (string?)storage["reason"]);
        Assert.Equal("The disk has too little room (storage.min_free_bytes), or too few inodes: produces are refused until there is more.", (string?)storage["message"]);
    }

    [Fact]
    public void Only_what_json_requires_is_escaped() =>
        Assert.Contains(
            "\"version\": \"0.1.0+1a2b3c4d\"",
            Encoding.UTF8.GetString(HealthRoutes.ToJson(Verdict(Well with { Version = "0.1.0+1a2b3c4d" }).Body)), StringComparison.Ordinal);

    [Theory]
    [InlineData("7.12:30:59", "7d12h30m")]
    [InlineData("1.00:00:00", "1d0h0m")]
    [InlineData("400.01:02:00", "400d1h2m")]
    [InlineData("23:59:59", "23h59m")]
    [InlineData("12:00:00", "12h0m")]
    [InlineData("00:59:59", "59m")]
    [InlineData("00:00:59.9", "59s")]
    [InlineData("00:00:00", "0s")]
    [InlineData("-00:00:01", "0s")]
    public void Uptime_goes_from_its_largest_unit_down_to_minutes(string uptime, string expected) =>
        Assert.Equal(expected, UptimeText.Of(TimeSpan.Parse(uptime, System.Globalization.CultureInfo.InvariantCulture)));

    private static JsonObject Render(HealthFacts facts) =>
        JsonNode.Parse(HealthRoutes.ToJson(Verdict(facts).Body))!.AsObject();
}
