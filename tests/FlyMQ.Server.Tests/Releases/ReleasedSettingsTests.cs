using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Releases;

/// <summary>Settings of release d33cdf9 that need more than being accepted.</summary>
public sealed class ReleasedSettingsTests
{
    private const string OpenListener = """
        {
          "listeners": { "network": "*:9192" },
          "advertised_listeners": { "network": "broker.example.org" },
          "security": { "allow_plaintext_beyond_loopback": true }
        }
        """;

    [Fact]
    public void The_earlier_name_of_allow_anonymous_is_refused() =>
        Assert.Contains(Load(OpenListener).Problems, problem =>
            $"{problem}".Contains("allow_plaintext_beyond_loopback")
        );

    [Fact]
    public void A_retention_of_zero_and_many_partitions_for_offsets_reach_the_broker()
    {
        var options = Accepted(null, ("topics.retention_ms", "0"), ("offsets.topic_num_partitions", "100000"));
        Assert.Equal("0", options.KafkaBrokerConfigs["log.retention.ms"]);
        Assert.Equal(100_000, options.Topics.OffsetsPartitions);
    }

    [Theory]
    [InlineData("listeners", "clients=localhost:8080", "the listener clients")]
    [InlineData("health.listen", "localhost:8080", "health.listen")]
    [InlineData("observability.metrics.listen", "localhost:8080", "observability.metrics.listen")]
    public void The_admin_API_leaves_its_default_port_to_a_setting(string key, string value, string user)
    {
        var loaded = Load(null, null, (key, value));
        Assert.Empty(loaded.Problems);
        Assert.False(loaded.Options!.Admin.Enabled);
        Assert.Equal(
            $"The admin API is off, because {user} has its port 8080. Give it another one with admin.listen.",
            Assert.Single(loaded.Warnings)
        );
        Assert.True(Accepted(null, (key, value), ("admin.listen", "localhost:8081")).Admin.Enabled);
    }
}
